package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Comparison;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Rounding;
import io.queztl.gpu.spirv.BuiltIn;
import io.queztl.gpu.spirv.Instruction;
import io.queztl.gpu.spirv.Opcode;
import io.queztl.gpu.spirv.SpirvModule;
import io.queztl.gpu.spirv.SpirvModule.Decoration;
import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Kind;
import java.util.List;
import java.util.OptionalInt;
import java.util.function.IntFunction;
import java.util.stream.Stream;

/** Translates the instructions that compute a value from their operands. */
final class Operations {
    private final SpirvModule module;
    private final Builder code;
    private final Integers ints;
    private final Floats floats;
    private final Memory memory;
    private final Conversions conversions;
    private final Composites composites;
    private final FloatFunctions floatFunctions;

    Operations(Memory memory) {
        this.memory = memory;
        module = memory.module();
        code = memory.code();
        ints = memory.ints();
        floats = new Floats(code);
        conversions = new Conversions(code, ints, floats);
        composites = new Composites(code, ints, conversions, memory);
        floatFunctions = new FloatFunctions(code, floats, memory);
    }

    Value apply(Instruction instruction, IntFunction<Value> values) {
        Type type = module.type(instruction.type());
        Operands in = new Operands(instruction, type, 0, values);
        Opcode opcode = instruction.opcode();
        code.graph().spend(4 * type.leaves().size() + instruction.count());
        return switch (opcode) {
            case UNDEF, CONSTANT_NULL, CONSTANT_FALSE -> filled(type, 0);
            case CONSTANT_TRUE -> filled(type, -1);
            case CONSTANT -> {
                require(type.isScalar(), "a constant is no scalar");
                long high = type.bits > 32 ? (long) in.literal(1) << 32 : 0;
                yield filled(type, high | Integer.toUnsignedLong(in.literal(0)));
            }
            case COPY_OBJECT -> in.value(0, type);
            case CONSTANT_COMPOSITE,
                    SPEC_CONSTANT_COMPOSITE,
                    COMPOSITE_CONSTRUCT,
                    COMPOSITE_EXTRACT,
                    COMPOSITE_INSERT,
                    VECTOR_SHUFFLE,
                    VECTOR_EXTRACT_DYNAMIC,
                    VECTOR_INSERT_DYNAMIC ->
                    composites.apply(opcode, in);
            case ACCESS_CHAIN, IN_BOUNDS_ACCESS_CHAIN -> memory.accessChain(in, false);
            case PTR_ACCESS_CHAIN, IN_BOUNDS_PTR_ACCESS_CHAIN -> memory.accessChain(in, true);
            case LOAD ->
                    memory.load(memory.place(in.value(0), Memory.alignment(instruction, 1)), type);
            case GROUP_ASYNC_COPY -> {
                memory.groupCopy(in);
                yield filled(type, 1);
            }
            case EXT_INST -> {
                require(
                        module.isBuiltInSet(in.literal(0)),
                        "unsupported set of built-in functions");
                yield builtIn(
                        BuiltIn.of(in.literal(1)), new Operands(instruction, type, 2, values));
            }
            case BITCAST -> conversions.bitcast(in.value(0), type);
            case SELECT -> {
                Value choice = in.value(0, Kind.BOOL);
                Value yes = in.value(1, type);
                Value no = in.value(2, type);
                yield Value.of(
                        type, i -> ints.select(choice.spread(i).low(), yes.get(i), no.get(i)));
            }
            case ANY, ALL -> {
                Stream<Node> parts = FloatFunctions.nodes(in.value(0, Kind.BOOL)).stream();
                Node result =
                        parts.reduce(opcode == Opcode.ANY ? code::or : code::and).orElseThrow();
                yield new Value(type, List.of(condition(result)));
            }
            case DOT -> {
                Value x = in.value(0, Kind.FLOAT);
                Node sum =
                        floats.dot(
                                FloatFunctions.nodes(x),
                                FloatFunctions.nodes(in.value(1, x.type())));
                yield new Value(type, List.of(Scalar.number(code, sum)));
            }
            case SHIFT_LEFT_LOGICAL, SHIFT_RIGHT_LOGICAL, SHIFT_RIGHT_ARITHMETIC -> {
                Value x = in.value(0, Kind.INT);
                Value count = in.value(1, Kind.INT);
                yield Value.of(type, i -> shift(opcode, x.get(i), count.get(i).low()));
            }
            default -> byComponent(opcode, in);
        };
    }

    /** A value whose scalars all have the same bits. */
    private Value filled(Type type, long bits) {
        return Value.of(
                type,
                i -> {
                    Type leaf = type.leaves().get(i).type();
                    if (leaf.kind == Kind.BOOL) {
                        return condition(code.word(bits == 0 ? 0 : -1));
                    }
                    return Scalar.isDouble(leaf)
                            ? Scalar.number(code, code.graph().constant(true, bits))
                            : ints.constant(bits, leaf.bits);
                });
    }

    private Scalar condition(Node node) {
        return Scalar.of(code, node, 1);
    }

    private Value builtIn(BuiltIn function, Operands in) {
        if (function == BuiltIn.PRINTF) {
            return Printf.call(code, in);
        }
        if (function.between(BuiltIn.ACOS, BuiltIn.FAST_NORMALIZE)) {
            return floatFunctions.apply(function, in);
        }
        if (function.between(BuiltIn.VLOADN, BuiltIn.SELECT)) {
            return composites.apply(function, in);
        }
        return new IntegerFunctions(code, ints).apply(function, in);
    }

    private Scalar shift(Opcode opcode, Scalar x, Node count) {
        if (opcode != Opcode.SHIFT_RIGHT_LOGICAL) {
            return ints.shift(opcode == Opcode.SHIFT_LEFT_LOGICAL ? Op.SHL : Op.SAR, x, count);
        }
        // The translator's code for a funnel shift by 0 expects a shift by the width to give 0.
        Node inRange = code.op(Op.UNSIGNED_LESS, count, x.isPair() ? 64 : 32);
        return ints.select(inRange, ints.shift(Op.SHR, x, count), ints.constant(0, x.bits()));
    }

    private Value byComponent(Opcode opcode, Operands in) {
        if (opcode.between(Opcode.ATOMIC_LOAD, Opcode.ATOMIC_XOR)) {
            return Atomics.apply(code, in);
        }
        if (opcode.between(Opcode.CONVERT_F_TO_U, Opcode.CONVERT_U_TO_PTR)) {
            return convert(opcode, in);
        }
        int arity = in.count() > 1 ? 2 : 1;
        if (opcode.between(Opcode.LOGICAL_EQUAL, Opcode.LOGICAL_NOT)) {
            return in.map(
                    Kind.BOOL,
                    arity,
                    x -> condition(logical(opcode, x[0].low(), x[arity - 1].low())));
        }
        if (opcode.between(Opcode.I_EQUAL, Opcode.S_LESS_THAN_EQUAL)) {
            return in.map(Kind.INT, 2, x -> condition(compare(opcode, x[0], x[1])));
        }
        if (in.value(0).type().component().kind == Kind.FLOAT) {
            return in.mapNumbers(code, arity, x -> floating(in.instruction(), x[0], x[arity - 1]));
        }
        if (in.type().component().kind == Kind.BOOL) {
            return in.map(
                    Kind.BOOL,
                    arity,
                    x -> condition(logical(opcode, x[0].low(), x[arity - 1].low())));
        }
        return in.map(Kind.INT, arity, x -> integer(in.instruction(), x[0], x[arity - 1]));
    }

    private Value convert(Opcode opcode, Operands in) {
        Type to = in.type().component();
        require(to.isScalar(), "a conversion has a wrong type");
        int id = in.instruction().result();
        boolean saturated = module.decoration(id, Decoration.SATURATED).isPresent();
        OptionalInt mode = module.decoration(id, Decoration.ROUNDING);
        Rounding rounding = Conversions.rounding(mode.orElse(0));
        return switch (opcode) {
            case CONVERT_F_TO_U, CONVERT_F_TO_S -> {
                boolean signed = opcode == Opcode.CONVERT_F_TO_S;
                Rounding whole = mode.isPresent() ? rounding : Rounding.TOWARD_ZERO;
                yield in.map(
                        Kind.FLOAT,
                        1,
                        x -> conversions.toInteger(x[0].low(), to.bits, signed, whole, saturated));
            }
            case CONVERT_S_TO_F, CONVERT_U_TO_F -> {
                boolean signed = opcode == Opcode.CONVERT_S_TO_F;
                yield in.map(Kind.INT, 1, x -> conversions.fromInteger(x[0], signed, to, rounding));
            }
            case F_CONVERT -> {
                Value x = in.value(0);
                require(
                        x.type().component().kind == Kind.FLOAT && to.kind == Kind.FLOAT,
                        "a conversion has a wrong type");
                yield Value.of(in.type(), i -> conversions.resize(x.get(i), to, rounding));
            }
            case CONVERT_PTR_TO_U ->
                    in.map(Kind.POINTER, 1, x -> ints.resize(x[0], to.bits, false));
            default -> {
                boolean fromSigned =
                        opcode == Opcode.S_CONVERT || opcode == Opcode.SAT_CONVERT_S_TO_U;
                boolean toSigned =
                        opcode == Opcode.S_CONVERT || opcode == Opcode.SAT_CONVERT_U_TO_S;
                yield in.map(
                        Kind.INT,
                        1,
                        x ->
                                saturated || fromSigned != toSigned
                                        ? conversions.saturate(x[0], fromSigned, to.bits, toSigned)
                                        : ints.resize(x[0], to.bits, fromSigned));
            }
        };
    }

    private Node logical(Opcode opcode, Node a, Node b) {
        return switch (opcode) {
            case LOGICAL_EQUAL -> code.not(code.op(Op.XOR, a, b));
            case LOGICAL_NOT_EQUAL, BITWISE_XOR -> code.op(Op.XOR, a, b);
            case LOGICAL_OR, BITWISE_OR -> code.or(a, b);
            case LOGICAL_AND, BITWISE_AND -> code.and(a, b);
            case LOGICAL_NOT, NOT -> code.not(a);
            default -> throw new GpuException(opcode + " does not take conditions");
        };
    }

    private Node compare(Opcode opcode, Scalar a, Scalar b) {
        boolean signed = opcode.name().startsWith("S_");
        return switch (opcode) {
            case I_EQUAL -> ints.equal(a, b);
            case I_NOT_EQUAL -> code.not(ints.equal(a, b));
            case U_LESS_THAN, S_LESS_THAN -> ints.less(a, b, signed);
            case U_GREATER_THAN, S_GREATER_THAN -> ints.less(b, a, signed);
            case U_LESS_THAN_EQUAL, S_LESS_THAN_EQUAL -> code.not(ints.less(b, a, signed));
            default -> code.not(ints.less(a, b, signed));
        };
    }

    private Scalar integer(Instruction instruction, Scalar a, Scalar b) {
        return switch (instruction.opcode()) {
            case S_NEGATE -> ints.negate(a);
            case I_ADD -> ints.add(a, b);
            case I_SUB -> ints.sub(a, b);
            case I_MUL -> ints.mul(a, b);
            case U_DIV -> ints.divide(a, b, false);
            case S_DIV -> ints.divide(a, b, true);
            case U_MOD -> ints.remainder(a, b, false);
            case S_REM -> ints.remainder(a, b, true);
            case BITWISE_AND -> ints.logic(Op.AND, a, b);
            case BITWISE_OR -> ints.logic(Op.OR, a, b);
            case BITWISE_XOR -> ints.logic(Op.XOR, a, b);
            case NOT -> ints.not(a);
            case BIT_COUNT -> ints.countOnes(a);
            case BIT_REVERSE -> ints.reverseBits(a);
            default -> throw unsupported(instruction);
        };
    }

    private Node floating(Instruction instruction, Node x, Node y) {
        return switch (instruction.opcode()) {
            case F_NEGATE -> floats.negate(x);
            case F_ADD -> floats.add(x, y);
            case F_SUB -> floats.sub(x, y);
            case F_MUL, VECTOR_TIMES_SCALAR -> floats.mul(x, y);
            case F_DIV -> floats.div(x, y);
            case F_REM -> floatFunctions.apply(BuiltIn.FMOD, x, y, y);
            case IS_NAN -> floats.isNan(x);
            case IS_INF -> floats.isInfinite(x);
            case IS_FINITE -> floats.isFinite(x);
            case IS_NORMAL -> {
                Node tiny =
                        floats.less(floats.abs(x), x.wide ? Double.MIN_NORMAL : Float.MIN_NORMAL);
                yield code.and(floats.isFinite(x), code.not(tiny));
            }
            case SIGN_BIT_SET -> code.op(Op.LESS, x.wide ? code.op(Op.HIGH, x) : x, 0);
            case ORDERED -> code.not(code.compare(Comparison.UNORDERED, x, y));
            case UNORDERED -> code.compare(Comparison.UNORDERED, x, y);
            case F_ORD_EQUAL -> code.compare(Comparison.EQUAL, x, y);
            case F_UNORD_NOT_EQUAL -> code.not(code.compare(Comparison.EQUAL, x, y));
            case F_ORD_NOT_EQUAL, LESS_OR_GREATER -> code.or(floats.less(x, y), floats.less(y, x));
            case F_UNORD_EQUAL -> code.not(code.or(floats.less(x, y), floats.less(y, x)));
            case F_ORD_LESS_THAN -> floats.less(x, y);
            case F_ORD_GREATER_THAN -> floats.less(y, x);
            case F_ORD_LESS_THAN_EQUAL -> code.compare(Comparison.LESS_OR_EQUAL, x, y);
            case F_ORD_GREATER_THAN_EQUAL -> code.compare(Comparison.LESS_OR_EQUAL, y, x);
            case F_UNORD_LESS_THAN -> code.not(code.compare(Comparison.LESS_OR_EQUAL, y, x));
            case F_UNORD_GREATER_THAN -> code.not(code.compare(Comparison.LESS_OR_EQUAL, x, y));
            case F_UNORD_LESS_THAN_EQUAL -> code.not(floats.less(y, x));
            case F_UNORD_GREATER_THAN_EQUAL -> code.not(floats.less(x, y));
            default -> throw unsupported(instruction);
        };
    }

    static GpuException unsupported(Instruction instruction) {
        return new GpuException("the device does not support " + instruction);
    }
}
