package io.queztl.emulator.nativemode;

import io.queztl.emulator.mmu.RemotePages;
import java.util.BitSet;
import java.util.function.LongPredicate;

/**
 * The pages of a distributed VM that one sandboxed process may have mapped, by their offsets in
 * RAM. A page leaves the node only between two stretches, so it may stay mapped until the next one.
 */
final class HeldPages {
    /** Pages that are so many apart share a bit; that only causes needless checks. */
    private static final int BITS = 1 << 18;

    private final RemotePages remote;
    private final BitSet taken = new BitSet();
    private BitSet lost = new BitSet();

    HeldPages(RemotePages remote) {
        this.remote = remote;
    }

    private static int bit(long page) {
        return (int) (page >>> 12) & BITS - 1;
    }

    /** Takes a page if the node has it with these rights; never waits. */
    boolean take(long page, boolean write, long linear) {
        boolean present = remote.takeIfPresent(page, write, linear);
        if (present) {
            taken.set(bit(page));
        }
        return present;
    }

    /** The node has lost a page, or the right to write it. */
    void lose(long page) {
        if (taken.get(bit(page))) {
            lost.set(bit(page));
        }
    }

    void loseAll() {
        lost.or(taken);
    }

    boolean hasLost() {
        return !lost.isEmpty();
    }

    /** Returns which pages the caller must now take again or unmap. */
    LongPredicate drainLost() {
        BitSet drained = lost;
        lost = new BitSet();
        taken.andNot(drained);
        return page -> drained.get(bit(page));
    }

    void clear() {
        taken.clear();
        lost.clear();
    }
}
