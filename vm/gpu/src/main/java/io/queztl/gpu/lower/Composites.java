package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Rounding;
import io.queztl.gpu.spirv.BuiltIn;
import io.queztl.gpu.spirv.Opcode;
import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Kind;
import io.queztl.gpu.spirv.Type.Leaf;
import java.util.ArrayList;
import java.util.List;

/** Operations that move the components of vectors, arrays and structures. */
record Composites(Builder code, Integers ints, Conversions conversions, Memory memory) {
    Value apply(Opcode opcode, Operands in) {
        Type type = in.type();
        return switch (opcode) {
            case COMPOSITE_EXTRACT -> {
                Value whole = in.value(0);
                if (whole.type().kind == Kind.VECTOR) {
                    yield component(in, code.word(in.literal(1)));
                }
                int start = start(whole.type(), in, 1);
                yield Value.of(type, i -> whole.get(start + i));
            }
            case COMPOSITE_INSERT -> {
                Value part = in.value(0);
                Value whole = in.value(1, type);
                int start = start(type, in, 2);
                yield Value.of(
                        type,
                        i ->
                                i >= start && i < start + part.size()
                                        ? part.get(i - start)
                                        : whole.get(i));
            }
            case VECTOR_SHUFFLE -> {
                yield Value.of(type, i -> pick(in, in.literal(2 + i)));
            }
            case VECTOR_EXTRACT_DYNAMIC -> component(in, in.value(1, Kind.INT).get(0).low());
            case VECTOR_INSERT_DYNAMIC -> {
                require(type.kind == Kind.VECTOR, "an operand is no vector");
                Value vector = in.value(0, type);
                Scalar part = in.value(1, type.component()).get(0);
                Node index = in.value(2, Kind.INT).get(0).low();
                yield Value.of(
                        type, i -> ints.select(code.op(Op.EQUAL, index, i), part, vector.get(i)));
            }
            default -> {
                List<Scalar> scalars = new ArrayList<>();
                for (int i = 0; i < in.count() && scalars.size() <= type.leaves().size(); i++) {
                    scalars.addAll(in.value(i).scalars());
                }
                yield new Value(type, scalars);
            }
        };
    }

    private Value component(Operands in, Node index) {
        Value vector = in.value(0);
        require(vector.type().kind == Kind.VECTOR, "an operand is no vector");
        List<Scalar> scalars = new ArrayList<>(vector.scalars());
        if (vector.type().component().kind == Kind.INT) {
            WorkItem.beyondDimensions(memory.module(), in.literal(0))
                    .ifPresent(value -> scalars.add(ints.constant(value, vector.get(0).bits())));
        }
        return new Value(in.type(), List.of(choose(scalars, index)));
    }

    /** A component of two vectors; any will do for the index that stands for an undefined one. */
    private static Scalar pick(Operands in, int index) {
        Value first = in.value(0);
        return index < first.size()
                ? first.get(Math.max(index, 0))
                : in.value(1).get(index - first.size());
    }

    /** The first scalar of the part that the literals from an operand on lead to. */
    private static int start(Type whole, Operands in, int first) {
        Type type = whole;
        int start = 0;
        for (int i = first; i < in.count(); i++) {
            int index = in.literal(i);
            require(index >= 0 && index < type.count, "an index is outside its type");
            for (int before = 0; before < index; before++) {
                start += type.member(before).leaves().size();
            }
            type = type.member(index);
        }
        return start;
    }

    private Scalar choose(List<Scalar> scalars, Node index) {
        if (index.isConstant()) {
            return scalars.get((int) Math.min(index.immediate, scalars.size() - 1));
        }
        Scalar result = scalars.getLast();
        for (int i = 0; i < scalars.size() - 1; i++) {
            result = ints.select(code.op(Op.EQUAL, index, i), scalars.get(i), result);
        }
        return result;
    }

    /** The built-in functions from {@code vloadn} to {@code select}, but for {@code printf}. */
    Value apply(BuiltIn function, Operands in) {
        Type type = in.type();
        return switch (function) {
            case PREFETCH -> new Value(type, List.of());
            case SHUFFLE, SHUFFLE2 -> {
                Value first = in.value(0);
                require(first.type().kind == Kind.VECTOR, "an operand is no vector");
                List<Scalar> all = new ArrayList<>(first.scalars());
                if (function == BuiltIn.SHUFFLE2) {
                    all.addAll(in.value(1, first.type()).scalars());
                }
                Value mask = in.value(function == BuiltIn.SHUFFLE2 ? 2 : 1, Kind.INT);
                yield Value.of(
                        type, i -> choose(all, code.op(Op.AND, mask.get(i).low(), all.size() - 1)));
            }
            case SELECT -> {
                Value no = in.value(0, type);
                Value yes = in.value(1, type);
                Value choice = in.value(2, Kind.INT);
                yield Value.of(
                        type,
                        i -> {
                            Scalar c = choice.get(i);
                            Node taken =
                                    type.kind == Kind.VECTOR
                                            ? ints.isNegative(c)
                                            : code.not(ints.isZero(c));
                            return ints.select(taken, yes.get(i), no.get(i));
                        });
            }
            case BITSELECT -> {
                Value a = in.value(0, type);
                Value b = in.value(1, type);
                Value c = in.value(2, type);
                yield Value.of(
                        type,
                        i -> {
                            Scalar differing = ints.logic(Op.XOR, a.get(i), b.get(i));
                            return ints.logic(
                                    Op.XOR, a.get(i), ints.logic(Op.AND, differing, c.get(i)));
                        });
            }
            case VLOADN, VLOAD_HALF, VLOAD_HALFN, VLOADA_HALFN -> {
                Type stored = element(in.value(1), type);
                Memory.Place place = place(function, in, 0, type.leaves().size());
                yield Value.of(
                        type,
                        i -> {
                            Scalar scalar = memory.load(place, new Leaf(stored, i * stored.size));
                            return conversions.resize(
                                    scalar, type.component(), Rounding.NEAREST_EVEN);
                        });
            }
            default -> {
                Value data = in.value(0);
                Type stored = element(in.value(2), data.type());
                Memory.Place place = place(function, in, 1, data.size());
                Rounding rounding = Conversions.rounding(in.count() > 3 ? in.literal(3) : 0);
                for (int i = 0; i < data.size(); i++) {
                    Scalar scalar = conversions.resize(data.get(i), stored, rounding);
                    memory.store(place, new Leaf(stored, i * stored.size), scalar);
                }
                yield new Value(type, List.of());
            }
        };
    }

    /** The type in memory of the components that are loaded or stored. */
    private Type element(Value pointer, Type vector) {
        Type stored = memory.module().pointee(pointer.type());
        Type component = vector.component();
        boolean halves = stored.kind == Kind.FLOAT && component.kind == Kind.FLOAT;
        require(
                stored.isScalar() && (halves || stored.matches(component)),
                "an operand has a wrong type");
        return stored;
    }

    private Memory.Place place(BuiltIn function, Operands in, int first, int count) {
        boolean padded =
                count == 3 && function.between(BuiltIn.VLOADA_HALFN, BuiltIn.VSTOREA_HALFN_R);
        Value pointer = in.value(first + 1);
        int stride = (padded ? 4 : count) * memory.module().pointee(pointer.type()).size;
        Node offset = code.op(Op.MUL, in.value(first, Kind.INT).get(0).low(), stride);
        return memory.advance(memory.place(pointer, 0), offset);
    }
}
