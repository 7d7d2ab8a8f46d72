package io.queztl.emulator.bytecode;

import io.queztl.emulator.decode.Insn;
import java.lang.classfile.Label;
import org.jspecify.annotations.Nullable;

/** A basic block in a region. */
public final class Part {
    /** What {@link #target} returns where there is none. */
    public static final int UNKNOWN = Integer.MIN_VALUE;

    /** The value of {@link #carry} until a path into the part has set it. */
    static final int NOT_TOLD = -2;

    private static final int[] NOWHERE = {};
    private static final boolean[] NONE = {};

    /** Distance of its first byte from the start of the region's first page, in bytes. */
    final int distance;

    /** Its instructions; their offsets count from the part's start. */
    final Insn[] insns;

    /** Length in bytes. */
    final int bytes;

    private final int target;
    private final boolean fallsThrough;

    /** Index of its first instruction in the region. */
    int first;

    /** Distances that a jump to a computed address at its end is likely to go to. */
    int[] targets = NOWHERE;

    /** For each instruction whether the flags after it can be seen. */
    boolean[] flagsSeen = NONE;

    /** For each instruction whether it takes a condition from what set the flags. */
    boolean[] direct = NONE;

    /** Whether the flags on entry can be seen. */
    boolean flagsSeenOnEntry;

    /** Registers that are in locals on entry, as bits of {@link RegisterUse}. */
    long available;

    /** Registers that it or a part after it uses before a local of them is lost. */
    long wanted;

    /** In a hot region: those that ways to it bring along unwritten. */
    long brought;

    /** In a hot region: those that the CPU may not have on entry. */
    long dirty;

    /** In a hot region: how the carry word is had on entry, as {@link HotEmitter} has it. */
    int carry = NOT_TOLD;

    /** The region can be entered here. */
    boolean entry;

    /** In a plain region: execution comes to it from the part before alone, and falls through. */
    boolean continues;

    @Nullable Label label;

    /** A block of {@code bytes} bytes. */
    public Part(int distance, Insn[] insns, int bytes) {
        this.distance = distance;
        this.insns = insns;
        this.bytes = bytes;
        Insn last = last();
        long to = next() + last.immediate;
        target = Control.direct(last) && (int) to == to ? (int) to : UNKNOWN;
        fallsThrough = Control.fallsThrough(last);
    }

    /** True if a block ends with a jump to an address that it computes. */
    public static boolean jumpsIndirectly(Insn[] insns) {
        Insn i = insns[insns.length - 1];
        return Control.known(i) && i.row.semantics.equals("Branch.jmpIndirect");
    }

    /**
     * Says where the jump to a computed address at its end, if that is what ends it, is likely to
     * go.
     *
     * @param distances in bytes from the start of the region's first page
     */
    public void targets(int[] distances) {
        targets = jumpsIndirectly(insns) ? distances.clone() : targets;
    }

    /** Makes this part an entry of the region. */
    public void enter() {
        entry = true;
    }

    /** True if the region can be entered here, once it is made. */
    public boolean isEntry() {
        return entry;
    }

    Insn last() {
        return insns[insns.length - 1];
    }

    /** Its instructions; their offsets count from the part's start. */
    public Insn[] insns() {
        return insns;
    }

    /** Distance of its first byte from the start of the region's first page, in bytes. */
    public int distance() {
        return distance;
    }

    /** Guest instructions in it. */
    public int size() {
        return insns.length;
    }

    /** Distance of the byte after it. */
    public int next() {
        return distance + bytes;
    }

    /** Distance of the target of the direct branch or call that ends it, or {@link #UNKNOWN}. */
    public int target() {
        return target;
    }

    /** True if it ends with a jump inside the code, not a call. */
    public boolean jumps() {
        return Control.direct(last()) && !Control.call(last());
    }

    /** True if it ends with a call. */
    public boolean calls() {
        return Control.call(last());
    }

    /** True if execution may continue after this part. */
    public boolean fallsThrough() {
        return fallsThrough;
    }
}
