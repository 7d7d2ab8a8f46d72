package io.queztl.emulator.interpret;

import java.util.function.LongConsumer;

/** The guest-physical addresses of the pages that have changed last. Any thread may use it. */
public final class PageChanges {
    private static final int KEPT = 1024;

    private final long[] pages = new long[KEPT]; // guarded by this
    private volatile long count;

    synchronized void add(long physical) {
        long number = count;
        pages[(int) (number % KEPT)] = physical;
        count = number + 1;
    }

    /** How many changes there have been. */
    public long count() {
        return count;
    }

    /**
     * Passes the pages that have changed since an earlier {@link #count} to an action.
     *
     * @return false if they are too many, and nothing was done
     */
    public boolean forEachSince(long earlier, LongConsumer action) {
        long[] changed;
        synchronized (this) {
            if (count - earlier > KEPT) {
                return false;
            }
            changed = new long[(int) (count - earlier)];
            for (int n = 0; n < changed.length; n++) {
                changed[n] = pages[(int) ((earlier + n) % KEPT)];
            }
        }
        for (long physical : changed) {
            action.accept(physical);
        }
        return true;
    }
}
