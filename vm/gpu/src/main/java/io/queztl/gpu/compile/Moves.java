package io.queztl.gpu.compile;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.compile.Operand.Address;
import io.queztl.gpu.compile.Operand.Register;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** Moves values between {@link Registers} and their homes in the frame. */
final class Moves {
    private static final int MOST_FRAME_BYTES = 2 << 20;

    private final Assembler code;
    private final ArrayDeque<Operand> freeScalars = new ArrayDeque<>();
    private final ArrayDeque<Operand> freeVectors = new ArrayDeque<>();
    private int frameBytes = Context.SPILLS;

    Moves(Assembler code) {
        this.code = code;
    }

    /** The size of a frame without its private variables. */
    int frameBytes() {
        return frameBytes;
    }

    static Register operand(int register) {
        return new Register(register < Registers.VECTORS ? register : register - Registers.VECTORS);
    }

    /** A value that lives in several blocks gets a home that no other value ever has. */
    Operand home(Virtual virtual) {
        if (virtual.home == null) {
            int size = virtual.vector ? 4 * code.lanes : 4;
            ArrayDeque<Operand> free = virtual.vector ? freeVectors : freeScalars;
            boolean fresh = free.isEmpty() || virtual.shared >= 0;
            if (fresh) {
                require(frameBytes < MOST_FRAME_BYTES, "the kernel has too many variables");
                for (int at = 0; at < Context.VECTOR; at += size) {
                    free.push(new Address(Context.FRAME, frameBytes + at));
                }
                frameBytes += Context.VECTOR;
            }
            virtual.home = free.pop();
        }
        return virtual.home;
    }

    /** Frees the home of a value that has died, if it lived within one block. */
    void release(Virtual virtual) {
        if (virtual.shared < 0 && !virtual.fixed && virtual.home != null) {
            (virtual.vector ? freeVectors : freeScalars).push(virtual.home);
            virtual.home = null;
        }
    }

    void load(int register, Operand source) {
        if (register < Registers.VECTORS) {
            code.move(register, source);
        } else if (!source.equals(operand(register))) {
            code.vector(Mnemonic.VMOVUPS, register - Registers.VECTORS, 0, source);
        }
    }

    void store(int register, Virtual virtual) {
        if (virtual.vector) {
            code.vector(Mnemonic.VMOVUPS_STORE, register - Registers.VECTORS, 0, home(virtual));
        } else {
            code.scalar(0x89, register, home(virtual));
        }
    }

    /** The moves that turn one state into another; the first holds only values that are needed. */
    List<Runnable> between(Registers from, Registers to) {
        List<Runnable> moves = new ArrayList<>();
        List<Runnable> loads = new ArrayList<>();
        Map<Integer, Integer> sources = new TreeMap<>();
        for (int i = 0; i < Registers.COUNT; i++) {
            int register = i;
            Virtual old = from.holders[i];
            if (old != null && from.isDirty(i) && (to.find(old) < 0 || !to.isDirty(to.find(old)))) {
                moves.add(() -> store(register, old));
            }
            Virtual wanted = to.holders[i];
            if (wanted != null && wanted != old) {
                if (from.find(wanted) < 0) {
                    loads.add(() -> load(register, home(wanted)));
                } else {
                    sources.put(register, from.find(wanted));
                }
            }
        }
        while (!sources.isEmpty()) {
            int first = sources.keySet().iterator().next();
            int target =
                    sources.keySet().stream()
                            .filter(r -> !sources.containsValue(r))
                            .findFirst()
                            .orElse(first);
            if (sources.containsValue(target)) {
                // Only cycles are left.
                int scratch =
                        target < Registers.VECTORS
                                ? Assembler.RAX
                                : Registers.VECTORS + Registers.vectorCount(code) - 1;
                moves.add(() -> load(scratch, operand(target)));
                sources.replaceAll((_, source) -> source == target ? scratch : source);
            }
            int source = Objects.requireNonNull(sources.remove(target));
            moves.add(() -> load(target, operand(source)));
        }
        moves.addAll(loads);
        return moves;
    }
}
