package io.queztl.emulator.instrumentation;

import java.util.HashSet;
import java.util.Set;

/**
 * How long a vCPU runs user code between two entries to the kernel, and how many pages that
 * touches: what it would gain if long stretches ran in another way. Only the vCPU's thread writes.
 */
public final class UserMode {
    /** Names of the lengths, in instructions: each is ten times the one before. */
    static final String[] LENGTHS = {
        "under1000", "under10000", "under100000", "under1000000", "longer"
    };

    /** Of so many stretches the pages of one are counted, since the TLBs must be empty for that. */
    private static final int SAMPLED = 64;

    private static final int SHORTEST = 1000;

    /** By length. */
    final long[] stretches = new long[LENGTHS.length];

    /** Instructions in them. */
    final long[] instructions = new long[LENGTHS.length];

    /** Those whose pages were counted. */
    final long[] sampled = new long[LENGTHS.length];

    /** Pages that those have touched. */
    final long[] pages = new long[LENGTHS.length];

    private final Set<Long> touched = new HashSet<>();
    private boolean inside;
    private boolean samples;
    private long begin;
    private int turn;

    /**
     * Called when the privilege level may have changed.
     *
     * @param user whether user code runs now
     * @param executed instructions so far
     * @return whether the TLBs must be flushed now, so that {@link #touches} is called for each
     *     page
     */
    public boolean runs(boolean user, long executed) {
        if (user == inside) {
            return false;
        }
        inside = user;
        if (user) {
            begin = executed;
            samples = ++turn % SAMPLED == 0;
            return samples;
        }
        long length = executed - begin;
        int k = 0;
        for (long most = SHORTEST; k < LENGTHS.length - 1 && length >= most; most *= 10) {
            k++;
        }
        stretches[k]++;
        instructions[k] += length;
        if (samples) {
            sampled[k]++;
            pages[k] += touched.size();
            touched.clear();
            samples = false;
        }
        return false;
    }

    /** Whether the pages of the present stretch are counted. */
    public boolean samples() {
        return samples;
    }

    /** A page has come into a TLB. */
    public void touches(long page) {
        if (samples) {
            boolean _ = touched.add(page);
        }
    }
}
