package io.queztl.machine.memory;

import static io.queztl.linux.Mmap.HUGE_PAGE;

import io.queztl.linux.HostFile;
import io.queztl.linux.Mmap;
import java.lang.foreign.MemorySegment;
import java.util.BitSet;
import java.util.function.BooleanSupplier;

/**
 * Backs the RAM of a busy guest with huge pages as the guest takes it into use. Most hosts give a
 * shared file none by themselves, so each aligned 2 MiB, a <em>chunk</em>, is collapsed once it has
 * data. Linux allocates unused memory in ascending order, so the next chunks are prepared as well.
 * That saves the vCPUs both page faults and misses in the host's TLB.
 */
final class HugePages {
    /** The chunks that are prepared behind one that continues a run. */
    private static final int AHEAD = 8;

    /** In a row. Each may have made the host compact its memory. */
    private static final int MOST_REFUSALS = 32;

    private final MemorySegment ram;
    private final int chunks;

    /** The chunks that were collapsed. One that is split later keeps its small pages. */
    private final BitSet done = new BitSet(); // guarded by itself

    /** Whether the chunks that were in use before the first call are done. */
    private boolean begun;

    private int refusals;

    HugePages(MemorySegment ram) {
        this.ram = ram;
        chunks = (int) (ram.byteSize() / HUGE_PAGE);
    }

    /** Notes pages that were given back; whole chunks of them may come into use again. */
    void discarded(long offset, long bytes) {
        int first = (int) Math.ceilDiv(offset, HUGE_PAGE);
        synchronized (done) {
            done.clear(first, Math.max(first, (int) ((offset + bytes) / HUGE_PAGE)));
        }
    }

    /** Collapses the chunks that have got data; false once the host keeps refusing. */
    boolean follow(HostFile file, BooleanSupplier cancelled) {
        for (int chunk = 0; refusals < MOST_REFUSALS; ) {
            if (cancelled.getAsBoolean()) {
                return true;
            }
            chunk = nextToDo(chunk);
            long data = chunk < chunks ? file.nextData(start(chunk)) : -1;
            if (data < 0) {
                begun = true;
                return true;
            }
            if (data >= start(chunk + 1)) {
                chunk = (int) (data / HUGE_PAGE);
            } else {
                if (begun && chunk > 0 && isDone(chunk - 1)) {
                    prepare(file, chunk + 1);
                }
                collapse(chunk++);
            }
        }
        return false;
    }

    private void prepare(HostFile file, int first) {
        for (int chunk = first;
                chunk < Math.min(first + AHEAD, chunks) && !isDone(chunk);
                chunk++) {
            // Linux does not collapse a chunk without any page.
            boolean _ = file.allocate(0, start(chunk), SecondStage.PAGE_SIZE);
            collapse(chunk);
        }
    }

    /**
     * Linux refuses a chunk while one of its pages is in use by the kernel; the next pass tries
     * again.
     */
    private void collapse(int chunk) {
        if (Mmap.collapseShared(ram.asSlice(start(chunk), HUGE_PAGE))) {
            refusals = 0;
            synchronized (done) {
                done.set(chunk);
            }
        } else {
            refusals++;
        }
    }

    private int nextToDo(int from) {
        synchronized (done) {
            return done.nextClearBit(from);
        }
    }

    private boolean isDone(int chunk) {
        return nextToDo(chunk) != chunk;
    }

    private static long start(int chunk) {
        return (long) chunk * HUGE_PAGE;
    }
}
