package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Variables.Variable;
import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Leaf;
import java.util.Arrays;
import java.util.List;

/** A value of SPIR-V that can be assigned, as variables of the intermediate form. */
final class Slot {
    private final Builder code;
    private final Type type;
    private final Variable[] lows;
    private final Variable[] highs;

    Slot(Builder code, Type type) {
        this.code = code;
        this.type = type;
        List<Leaf> leaves = type.leaves();
        code.graph().spend(4 * leaves.size());
        lows = new Variable[leaves.size()];
        highs = new Variable[leaves.size()];
        Arrays.setAll(lows, i -> new Variable(Scalar.isDouble(leaves.get(i).type())));
        Arrays.setAll(highs, _ -> new Variable(false));
    }

    Value read() {
        code.graph().spend(lows.length);
        return Value.of(
                type,
                i -> {
                    Type leaf = type.leaves().get(i).type();
                    Node high = Scalar.isPair(leaf) ? code.read(highs[i]) : code.word(0);
                    return new Scalar(code.read(lows[i]), high, leaf.bits);
                });
    }

    void write(Value value) {
        require(value.type().matches(type), "a value has a wrong type");
        for (int i = 0; i < lows.length; i++) {
            code.write(lows[i], value.get(i).low());
            if (value.get(i).isPair()) {
                code.write(highs[i], value.get(i).high());
            }
        }
    }
}
