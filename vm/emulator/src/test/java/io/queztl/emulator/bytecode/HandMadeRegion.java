package io.queztl.emulator.bytecode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Insn;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A region in Java, right or wrong. */
public final class HandMadeRegion extends Region {
    /** What it does; RIP and the count of instructions too. */
    public interface Body {
        /** Does it, or throws a guest's fault. */
        void run(Cpu c);
    }

    private final Body body;

    /** A region at a guest-physical address; its fault, if any, is of the last instruction. */
    public HandMadeRegion(long physical, Insn[] code, Body body) {
        entries = new RegionEntry[] {new RegionEntry(this, 0, (int) physical & 4095, physical)};
        this.body = body;
        insns = code;
        remaining = new int[code.length];
        distance = new int[code.length];
        for (int k = 0; k < code.length; k++) {
            distance[k] = ((int) physical & 4095) + code[k].offset;
        }
        size = code.length;
    }

    @Override
    public int run(@Nullable Cpu cpu, int entry, long page) {
        Cpu c = Objects.requireNonNull(cpu);
        c.at = insns.length - 1;
        body.run(c);
        return LEFT;
    }
}
