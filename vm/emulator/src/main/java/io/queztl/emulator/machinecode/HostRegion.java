package io.queztl.emulator.machinecode;

import io.queztl.emulator.bytecode.Translated;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.instrumentation.Instrumentation;
import io.queztl.emulator.instrumentation.InvalidationReason;
import java.lang.invoke.VarHandle;
import java.util.Arrays;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * The machine code for some basic blocks of one guest page, with the data needed to switch to the
 * interpreter at each of their instructions and to come back.
 */
public final class HostRegion implements Translated {
    private static final int[] NO_PARTS = {};

    int number;

    /** All instructions, in the order of the parts; see {@link #insn}. */
    final Insn[] insns;

    /** For a region from an archive: decodes the part at a distance. */
    @Nullable IntFunction<Insn[]> decoder;

    /** For a region from an archive: the parts that other regions probably lead to. */
    int[] announced = NO_PARTS;

    /** The {@link Frame#bit}s of the frames that know those. A lost update only repeats work. */
    private long announcedTo;

    /** For each instruction the distance of its part from the region's page, in bytes. */
    final int[] distance;

    /** For each instruction how many of its part come after it. */
    final int[] after;

    /** For each instruction, the offset in the region where the machine code resumes after it. */
    final int[] resume;

    /**
     * For each instruction one more than the number of the last in its part before it that sets the
     * x87's instruction pointer, or 0.
     */
    final int[] x87;

    /** For each x87 instruction whether its operand's address is not noted but found out. */
    final boolean[] x87Derived;

    /** Where each part is entered from outside, from the region's start. */
    final int[] entries;

    /** Distance from the page of each part, in bytes. */
    final int[] entryDistance;

    /** For each part, whether a {@link Branches#hostCall} precedes its entry. */
    final boolean[] returnedTo;

    /** For each part, whether its entry leads to another region. Written under the owner's lock. */
    final boolean[] replaced;

    /** Farthest distances of where its branches lead. */
    int lowest, highest;

    /** Address in the host. */
    long address;

    /** Guest-physical address of its first part. */
    long physical;

    /** Length of the machine code. */
    int bytes;

    /** What holds it, until that is emptied. */
    private final HostCode owner;

    private volatile boolean valid = true;

    HostRegion(HostCode owner, int number, int instructions, int parts) {
        this.owner = owner;
        this.number = number;
        insns = new Insn[instructions];
        distance = new int[instructions];
        after = new int[instructions];
        resume = new int[instructions];
        x87 = new int[instructions];
        x87Derived = new boolean[instructions];
        entries = new int[parts];
        returnedTo = new boolean[parts];
        replaced = new boolean[parts];
        entryDistance = new int[parts];
    }

    /**
     * The last x87 instruction in a part that has a memory operand, likewise.
     *
     * @param last as in {@link #x87}
     */
    int x87Memory(int last) {
        int k = last;
        while (k != 0 && !insns[k - 1].mem) {
            k = x87[k - 1];
        }
        return k;
    }

    /** The segment of that operand, plus 1, or 0 for none. */
    int x87Segment(int last) {
        int k = x87Memory(last);
        return k == 0 ? 0 : insns[k - 1].segment + 1;
    }

    /** Returns an instruction. Those of a region from an archive are decoded when first needed. */
    Insn insn(int number) {
        IntFunction<Insn[]> lazily = decoder;
        Insn known = insns[number];
        return lazily == null || known != null ? known : decoded(number, lazily);
    }

    private synchronized Insn decoded(int number, IntFunction<Insn[]> lazily) {
        if (insns[number] == null) {
            Insn[] part = lazily.apply(distance[number]);
            VarHandle.releaseFence(); // other vCPUs read them without the lock
            System.arraycopy(part, 0, insns, number + after[number] + 1 - part.length, part.length);
        }
        return insns[number];
    }

    /**
     * For a region from an archive: returns the part at a distance from its page, or a negative
     * number.
     */
    public int part(int offset) {
        return Arrays.binarySearch(entryDistance, offset);
    }

    /**
     * Whether a part's entry runs that part. A {@link HostCode#replace replaced} one leads to a
     * region that may have been invalidated since, and would then return without an instruction.
     */
    public boolean runs(int part) {
        return valid && !replaced[part];
    }

    /** Lets the code in a frame find the {@link #announced} parts. */
    void announce(Frame frame) {
        if ((announcedTo & frame.bit) == 0) {
            announcedTo |= frame.bit;
            long page = physical - entryDistance[0];
            for (int part : announced) {
                frame.codeByKey(page + entryDistance[part], address + entries[part]);
            }
        }
    }

    /** Length in guest instructions. */
    public int size() {
        return insns.length;
    }

    /** Length in bytes of machine code. */
    public int bytes() {
        return bytes;
    }

    /**
     * Address of the host's call by which all calls go that return to a part, or 0. It knows
     * nothing of the guest's code, so it serves as long as the memory does.
     */
    public long call(int part) {
        return returnedTo[part] ? address + entries[part] - Branches.HOST_CALL : 0;
    }

    @Override
    public boolean valid() {
        return valid;
    }

    @Override
    public void invalidate(Instrumentation sight, InvalidationReason reason) {
        if (valid) {
            valid = false;
            owner.close(this);
            sight.invalidated(physical, insns.length, reason);
        }
    }
}
