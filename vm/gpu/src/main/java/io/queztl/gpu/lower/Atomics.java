package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.HostCall;
import io.queztl.gpu.ir.HostCall.Environment;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Space;
import io.queztl.gpu.spirv.Opcode;
import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Kind;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.List;

/** The atomic operations on 32 and 64 bits of global and local memory, as host calls. */
final class Atomics {
    private static final VarHandle INTS = JAVA_INT.varHandle();
    private static final VarHandle LONGS = JAVA_LONG.varHandle();

    private Atomics() {}

    static Value apply(Builder code, Operands in) {
        Opcode opcode = in.instruction().opcode();
        Value pointer = in.value(0, Kind.POINTER);
        Space space = Memory.space(pointer.type().storage);
        Type type = in.type();
        require(
                space != Space.PRIVATE && (type.bits == 32 || type.bits == 64),
                "an atomic operation needs 32 or 64 bits of global or local memory");
        List<Scalar> arguments = new ArrayList<>(List.of(pointer.get(0)));
        switch (opcode) {
            case ATOMIC_LOAD, ATOMIC_I_INCREMENT, ATOMIC_I_DECREMENT -> {}
            case ATOMIC_COMPARE_EXCHANGE, ATOMIC_COMPARE_EXCHANGE_WEAK -> {
                arguments.add(in.value(4, type).get(0));
                arguments.add(in.value(5, type).get(0));
            }
            default -> arguments.add(in.value(3, type).get(0));
        }
        HostCall.Body body =
                type.bits == 32
                        ? (words, environment) -> update32(opcode, space, words, environment)
                        : (words, environment) -> update64(opcode, space, words, environment);
        Node[] old = code.call(2, body, Words.of(code, arguments));
        return new Value(type, List.of(Scalar.fromBits(code, type, old[0], old[1])));
    }

    private static void update32(Opcode opcode, Space space, int[] words, Environment environment) {
        MemorySegment memory = environment.memory(space);
        long at = environment.wrap(space, words[0]) & -4;
        int old;
        do {
            old = (int) INTS.getVolatile(memory, at);
        } while (!INTS.compareAndSet(memory, at, old, (int) next(opcode, old, words[2], words[4])));
        words[0] = old;
    }

    private static void update64(Opcode opcode, Space space, int[] words, Environment environment) {
        MemorySegment memory = environment.memory(space);
        long at = environment.wrap(space, words[0]) & -8;
        long value = Words.get(words, 2);
        long expected = Words.get(words, 4);
        long old;
        do {
            old = (long) LONGS.getVolatile(memory, at);
        } while (!LONGS.compareAndSet(memory, at, old, next(opcode, old, value, expected)));
        Words.set(words, 0, old);
    }

    /** Words are extended by their sign, which keeps their unsigned order too. */
    private static long next(Opcode opcode, long old, long value, long expected) {
        return switch (opcode) {
            case ATOMIC_EXCHANGE, ATOMIC_STORE -> value;
            case ATOMIC_COMPARE_EXCHANGE, ATOMIC_COMPARE_EXCHANGE_WEAK ->
                    old == expected ? value : old;
            case ATOMIC_I_INCREMENT -> old + 1;
            case ATOMIC_I_DECREMENT -> old - 1;
            case ATOMIC_I_ADD -> old + value;
            case ATOMIC_I_SUB -> old - value;
            case ATOMIC_S_MIN -> Math.min(old, value);
            case ATOMIC_S_MAX -> Math.max(old, value);
            case ATOMIC_U_MIN -> Long.compareUnsigned(old, value) < 0 ? old : value;
            case ATOMIC_U_MAX -> Long.compareUnsigned(old, value) > 0 ? old : value;
            case ATOMIC_AND -> old & value;
            case ATOMIC_OR -> old | value;
            case ATOMIC_XOR -> old ^ value;
            default -> old;
        };
    }
}
