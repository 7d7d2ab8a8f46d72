package io.queztl.images.disk;

import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/**
 * Records when each unit of an open image was last written. Time is counted in generations, and
 * each {@link FrozenImage} starts a new one. So any number of readers can each ask what has changed
 * since their own last visit, and the log knows none of them.
 */
final class ChangeLog {
    /** Units of a page. Only pages with a write take memory. */
    private static final int PAGE = 1024;

    /** Tells this log's stamps from those of other disks and processes. */
    private final String prefix = UUID.randomUUID() + ":";

    /** The views that need a unit's old content before it is written. */
    final List<FrozenImage> views = new CopyOnWriteArrayList<>();

    // guarded by this
    private final Map<Integer, Page> pages = new HashMap<>();
    private int generation = 1;
    private int lastWritten;

    private static final class Page {
        final int[] written = new int[PAGE];
        int newest;
    }

    /** Records that the units from {@code first} to {@code last} are about to be written. */
    void change(int first, int last) {
        mark(first, last);
        for (FrozenImage view : views) {
            view.preserve(first, last);
        }
    }

    private synchronized void mark(int first, int last) {
        lastWritten = generation;
        for (int number = first / PAGE; number <= last / PAGE; number++) {
            Page page = pages.computeIfAbsent(number, _ -> new Page());
            int start = number * PAGE;
            Arrays.fill(
                    page.written,
                    Math.max(first - start, 0),
                    Math.min(last - start, PAGE - 1) + 1,
                    generation);
            page.newest = generation;
        }
    }

    /** Returns the last generation that has ended. */
    synchronized int ended() {
        return generation - 1;
    }

    /**
     * Ends the generation; no write may be in progress.
     *
     * @return the stamp of the image's content, which stays the same until a write
     */
    synchronized String cut() {
        generation++;
        return prefix + lastWritten;
    }

    /** Returns the generation of a stamp; -1 if this log has not issued it. */
    synchronized int generationOf(@Nullable String stamp) {
        if (stamp == null || !stamp.matches(prefix + "[0-9]{1,9}")) {
            return -1;
        }
        int found = Integer.parseInt(stamp.substring(prefix.length()));
        return found < generation ? found : -1;
    }

    /** Adds the units that were written after a generation to a set. */
    synchronized void addWrittenAfter(int since, BitSet units) {
        pages.forEach((number, page) -> {
            for (int i = 0; page.newest > since && i < PAGE; i++) {
                if (page.written[i] > since) {
                    units.set(number * PAGE + i);
                }
            }
        });
    }
}
