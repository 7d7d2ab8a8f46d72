package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.spirv.Instruction;
import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Kind;
import java.util.Arrays;
import java.util.function.Function;
import java.util.function.IntFunction;

/**
 * The operands of an instruction, with checks of their types.
 *
 * @param type the type of the result
 * @param first the number of leading operands that are skipped
 */
record Operands(Instruction instruction, Type type, int first, IntFunction<Value> values) {
    int count() {
        return instruction.count() - first;
    }

    int literal(int index) {
        return instruction.operand(first + index);
    }

    Value value(int index) {
        return values.apply(literal(index));
    }

    /** A scalar or a vector of a kind. */
    Value value(int index, Kind kind) {
        Value value = value(index);
        Type component = value.type().component();
        require(component.kind == kind, "an operand has a wrong type");
        require(kind != Kind.FLOAT || component.bits > 16, "the device cannot compute with half");
        return value;
    }

    /** An operand of a given type. */
    Value value(int index, Type expected) {
        Value value = value(index);
        require(value.type().matches(expected), "an operand has a wrong type");
        return value;
    }

    /** The result of a function that is applied to each component of some like operands. */
    Value map(Kind kind, int arity, Function<Scalar[], Scalar> function) {
        Value[] in = new Value[arity];
        for (int i = 0; i < arity; i++) {
            in[i] = value(i, kind);
            require(in[i].get(0).bits() == in[0].get(0).bits(), "operands differ in width");
        }
        return Value.of(
                type,
                component -> {
                    Scalar[] scalars = new Scalar[arity];
                    Arrays.setAll(scalars, i -> in[i].spread(component));
                    return function.apply(scalars);
                });
    }

    /** As {@link #map}, for floating-point operands and a result of one node. */
    Value mapNumbers(Builder code, int arity, Function<Node[], Node> function) {
        int bits = type.component().bits;
        return map(
                Kind.FLOAT,
                arity,
                scalars -> {
                    Node[] nodes = new Node[arity];
                    Arrays.setAll(nodes, i -> scalars[i].low());
                    return Scalar.of(code, function.apply(nodes), bits);
                });
    }
}
