package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Comparison;
import io.queztl.gpu.ir.Evaluator;
import io.queztl.gpu.ir.HostCall;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Rounding;
import io.queztl.gpu.spirv.BuiltIn;
import io.queztl.gpu.spirv.Type.Kind;
import java.util.ArrayList;
import java.util.List;

/** OpenCL's mathematical, common and geometric functions. */
record FloatFunctions(Builder code, Floats floats, Memory memory) {
    private static final double LN_2 = Math.log(2);
    private static final double LN_10 = Math.log(10);

    Value apply(BuiltIn function, Operands in) {
        return switch (function) {
            case NAN ->
                    in.map(
                            Kind.INT,
                            1,
                            x -> Scalar.number(code, code.number(x[0].isPair(), Double.NaN)));
            case FRACT, MODF, SINCOS -> withStoredNumber(function, in);
            case FREXP, LGAMMA_R, REMQUO -> withStoredInteger(function, in);
            case LDEXP, POWN, ROOTN -> {
                Value x = in.value(0, Kind.FLOAT);
                Value n = in.value(1, Kind.INT);
                yield Value.of(
                        in.type(),
                        i ->
                                Scalar.number(
                                        code,
                                        host(function, x.get(i).low(), n.spread(i).low())[0]));
            }
            case CROSS, DISTANCE, LENGTH, NORMALIZE, FAST_DISTANCE, FAST_LENGTH, FAST_NORMALIZE ->
                    geometric(function, in);
            default -> {
                int arity = in.count();
                require(arity >= 1 && arity <= 3, "a built-in function has wrong arguments");
                yield in.mapNumbers(
                        code, arity, x -> apply(function, x[0], x[arity / 2], x[arity - 1]));
            }
        };
    }

    Node apply(BuiltIn function, Node x, Node y, Node z) {
        Node zero = floats.like(x, 0);
        Node one = floats.like(x, 1);
        return switch (function) {
            case CEIL -> code.round(Rounding.UP, x);
            case FLOOR -> code.round(Rounding.DOWN, x);
            case RINT -> code.round(Rounding.NEAREST_EVEN, x);
            case TRUNC -> code.round(Rounding.TOWARD_ZERO, x);
            case ROUND -> {
                Node half = floats.like(x, x.wide ? Math.nextDown(0.5) : Math.nextDown(0.5f));
                yield code.round(Rounding.TOWARD_ZERO, floats.add(x, floats.copySign(half, x)));
            }
            case COPYSIGN -> floats.copySign(x, y);
            case FABS -> floats.abs(x);
            case FDIM ->
                    code.select(
                            code.compare(Comparison.LESS_OR_EQUAL, x, y), zero, floats.sub(x, y));
            case FMA, MAD -> floats.fma(x, y, z);
            case FMAX, FMAX_COMMON -> floats.max(x, y);
            case FMIN, FMIN_COMMON -> floats.min(x, y);
            case FCLAMP -> floats.min(floats.max(x, y), z);
            case MAXMAG -> byMagnitude(x, y, y, x, floats.max(x, y));
            case MINMAG -> byMagnitude(x, y, x, y, floats.min(x, y));
            case SQRT, HALF_SQRT, NATIVE_SQRT -> code.op(Op.SQRT, x);
            case RSQRT, HALF_RSQRT, NATIVE_RSQRT -> floats.div(one, code.op(Op.SQRT, x));
            case HALF_RECIP, NATIVE_RECIP -> floats.div(one, x);
            case HALF_DIVIDE, NATIVE_DIVIDE -> floats.div(x, y);
            case DEGREES -> floats.mul(x, 180 / Math.PI);
            case RADIANS -> floats.mul(x, Math.PI / 180);
            case MIX -> floats.fma(floats.sub(y, x), z, x);
            case STEP -> code.select(floats.less(y, x), zero, one);
            case SMOOTHSTEP -> {
                Node t =
                        apply(
                                BuiltIn.FCLAMP,
                                floats.div(floats.sub(z, x), floats.sub(y, x)),
                                zero,
                                one);
                yield floats.mul(floats.mul(t, t), floats.polynomial(t, 3, -2));
            }
            case SIGN -> {
                Node sign = code.select(floats.equal(x, 0), x, floats.copySign(one, x));
                yield code.select(floats.isNan(x), zero, sign);
            }
            default -> transcendental(function, x, y);
        };
    }

    private Node byMagnitude(Node x, Node y, Node ifLess, Node ifGreater, Node otherwise) {
        Node greater = code.select(floats.less(floats.abs(y), floats.abs(x)), ifGreater, otherwise);
        return code.select(floats.less(floats.abs(x), floats.abs(y)), ifLess, greater);
    }

    private Node transcendental(BuiltIn requested, Node x, Node y) {
        BuiltIn function = BuiltIn.valueOf(requested.name().replaceFirst("^(HALF|NATIVE)_", ""));
        if (x.wide) {
            return host(function, x, y)[0];
        }
        Elementary inline = new Elementary(code, floats);
        if (requested == BuiltIn.NATIVE_POWR) {
            return inline.exp(floats.mul(inline.log(x, LN_2), y), LN_2);
        }
        return switch (function) {
            case EXP -> inline.exp(x, 1);
            case EXP2 -> inline.exp(x, LN_2);
            case EXP10 -> inline.exp(x, LN_10);
            case LOG -> inline.log(x, 1);
            case LOG2 -> inline.log(x, LN_2);
            case LOG10 -> inline.log(x, LN_10);
            case SIN, COS -> {
                Node near = inline.sin(x, function == BuiltIn.COS ? 1 : 0);
                yield code.choose(
                                floats.less(floats.abs(x), Elementary.LARGEST_ANGLE),
                                () -> new Node[] {near},
                                () -> new Node[] {host(function, x, x)[0]})[0];
            }
            default -> host(function, x, y)[0];
        };
    }

    /** Calls {@link HostMath}; returns its result, and the integer that it stores. */
    private Node[] host(BuiltIn function, Node first, Node second) {
        boolean wide = first.wide;
        boolean secondWide = second.wide;
        boolean takesInteger =
                function == BuiltIn.LDEXP || function == BuiltIn.POWN || function == BuiltIn.ROOTN;
        boolean givesInteger = function == BuiltIn.ILOGB;
        HostCall.Body body =
                (words, _) -> {
                    double x = Evaluator.number(wide, Words.get(words, 0));
                    double y =
                            takesInteger
                                    ? words[2]
                                    : Evaluator.number(secondWide, Words.get(words, 2));
                    double result = HostMath.apply(function, wide, x, y);
                    Words.set(
                            words, 0, givesInteger ? (long) result : Evaluator.bits(wide, result));
                    words[2] = HostMath.stored(function, x, y);
                };
        List<Scalar> arguments = List.of(Scalar.number(code, first), Scalar.number(code, second));
        Node[] words = code.call(3, body, Words.of(code, arguments));
        return new Node[] {
            wide && !givesInteger ? code.op(Op.PACK, words[0], words[1]) : words[0], words[2]
        };
    }

    private Value withStoredNumber(BuiltIn function, Operands in) {
        Value stored =
                in.mapNumbers(
                        code,
                        1,
                        x -> {
                            BuiltIn other =
                                    function == BuiltIn.FRACT
                                            ? BuiltIn.FLOOR
                                            : function == BuiltIn.MODF
                                                    ? BuiltIn.TRUNC
                                                    : BuiltIn.COS;
                            return apply(other, x[0], x[0], x[0]);
                        });
        memory.store(memory.place(in.value(1), 0), stored);
        return in.mapNumbers(
                code,
                1,
                x ->
                        function == BuiltIn.SINCOS
                                ? transcendental(BuiltIn.SIN, x[0], x[0])
                                : fraction(function, x[0]));
    }

    private Node fraction(BuiltIn function, Node x) {
        Node zero = floats.copySign(floats.like(x, 0), x);
        Node rest;
        if (function == BuiltIn.MODF) {
            rest = floats.copySign(floats.sub(x, code.round(Rounding.TOWARD_ZERO, x)), x);
        } else {
            Node limit = floats.like(x, x.wide ? Math.nextDown(1.0) : Math.nextDown(1f));
            rest = code.op(Op.FMIN, limit, floats.sub(x, code.round(Rounding.DOWN, x)));
        }
        return code.select(code.or(floats.isInfinite(x), floats.equal(x, 0)), zero, rest);
    }

    private Value withStoredInteger(BuiltIn function, Operands in) {
        int arity = function == BuiltIn.REMQUO ? 2 : 1;
        List<Scalar> integers = new ArrayList<>();
        Value result =
                in.mapNumbers(
                        code,
                        arity,
                        x -> {
                            Node[] results = host(function, x[0], x[arity - 1]);
                            integers.add(Scalar.of(code, results[1], 32));
                            return results[0];
                        });
        Value pointer = in.value(arity);
        Value stored = new Value(memory.module().pointee(pointer.type()), integers);
        memory.store(memory.place(pointer, 0), stored);
        return result;
    }

    static List<Node> nodes(Value value) {
        return value.scalars().stream().map(Scalar::low).toList();
    }

    private Value geometric(BuiltIn function, Operands in) {
        Value first = in.value(0, Kind.FLOAT);
        List<Node> p = new ArrayList<>(nodes(first));
        if (function == BuiltIn.CROSS) {
            List<Node> q = nodes(in.value(1, first.type()));
            require(p.size() >= 3, "cross needs three components");
            return Value.of(in.type(), i -> Scalar.number(code, cross(p, q, i)));
        }
        if (function == BuiltIn.DISTANCE || function == BuiltIn.FAST_DISTANCE) {
            List<Node> q = nodes(in.value(1, first.type()));
            for (int i = 0; i < p.size(); i++) {
                p.set(i, floats.sub(p.get(i), q.get(i)));
            }
        }
        Node any = p.getFirst();
        Node one = floats.like(any, 1);
        Node scale = one;
        boolean normalize = function == BuiltIn.NORMALIZE || function == BuiltIn.FAST_NORMALIZE;
        if (!function.between(BuiltIn.FAST_DISTANCE, BuiltIn.FAST_NORMALIZE)) {
            // Scales so that the squares neither overflow nor vanish.
            Node largest = p.stream().map(floats::abs).reduce(floats::max).orElseThrow();
            double far = any.wide ? 0x1p500 : 0x1p60;
            double step = any.wide ? 0x1p600 : 0x1p90;
            Node down = code.select(floats.less(largest, far), one, floats.like(any, 1 / step));
            Node factor = code.select(floats.less(largest, 1 / far), floats.like(any, step), down);
            p.replaceAll(x -> floats.mul(x, factor));
            scale = factor;
            if (normalize) {
                Node infinite = floats.isInfinite(largest);
                p.replaceAll(x -> code.select(infinite, direction(x), x));
            }
        }
        Node length = code.op(Op.SQRT, floats.dot(p, p));
        if (!normalize) {
            return new Value(in.type(), List.of(Scalar.number(code, floats.div(length, scale))));
        }
        Node divisor = code.select(floats.equal(length, 0), one, length);
        p.replaceAll(x -> floats.div(x, divisor));
        return new Value(in.type(), p.stream().map(x -> Scalar.number(code, x)).toList());
    }

    /** What a component becomes when a vector with infinite components is normalized. */
    private Node direction(Node x) {
        return code.select(
                floats.isInfinite(x), floats.copySign(floats.like(x, 1), x), floats.mul(x, 0));
    }

    private Node cross(List<Node> p, List<Node> q, int component) {
        if (component >= 3) {
            return floats.like(p.getFirst(), 0);
        }
        int a = (component + 1) % 3;
        int b = (component + 2) % 3;
        return floats.sub(floats.mul(p.get(a), q.get(b)), floats.mul(p.get(b), q.get(a)));
    }
}
