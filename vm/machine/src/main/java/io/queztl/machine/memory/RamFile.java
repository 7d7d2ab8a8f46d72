package io.queztl.machine.memory;

import io.queztl.linux.HostFile;
import io.queztl.linux.Memfd;
import io.queztl.linux.Mmap;
import io.queztl.linux.PageMap;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.BitSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The in-memory file that backs a VM's RAM, and how the RAM's addresses map it:
 *
 * <pre>
 *            freeze: one call, however large
 *   live ───────────────────────────────────▶ still
 *   what is written is in the file            the file keeps its content, what is
 *     ▲                                       written is a page of this process
 *     │                                         │
 *     └──── settle, piece by piece ◀────────────┘◀──── restored from a saved machine's file
 * </pre>
 *
 * <p>A restored machine's empty pieces are live from the start.
 *
 * <p>This lets a machine be saved while it runs: it is paused for {@link #freeze}, and for a few
 * milliseconds at intervals afterwards. {@link #freeze} and {@link #settle} require paused vCPUs
 * and devices.
 */
public final class RamFile implements AutoCloseable {
    private static final int PAGE = SecondStage.PAGE_SIZE;
    private static final long PIECE = 16 << 20;
    private static final MemorySegment ZEROS = MemorySegment.ofArray(new byte[PAGE]);

    /** Each refused huge page may have made the host compact its memory. */
    private static final int MOST_REFUSALS = 16;

    private final Memfd file;
    private final MemorySegment ram;

    private final AtomicReference<@Nullable Runnable> settlingRequest = new AtomicReference<>();

    /** No piece is still, or the file is closed. */
    private volatile boolean live = true;

    // guarded by this

    /** The source of the unwritten pages of still pieces, unless that is {@link #file}. */
    private Backing.@Nullable Copy origin;

    /** Pieces that do not show the live file. */
    private final BitSet still = new BitSet();

    /** Pages of still pieces that were given back: they read as zero, whatever the file has. */
    private final BitSet discarded = new BitSet();

    /** What {@link #freeze} had no time to let go of. */
    private Mmap.@Nullable Unloaded unloaded;

    private boolean closed;

    /**
     * Maps RAM.
     *
     * @param bytes of RAM, whole pages
     * @param reserved see {@link Mmap#shared}
     * @throws IllegalArgumentException if the backing is too small
     */
    RamFile(Backing backing, long bytes, long reserved, Arena arena) {
        file = Memfd.create("queztl-ram", bytes);
        switch (backing) {
            case Backing.Fresh _ -> ram = Mmap.shared(file, bytes, reserved, arena);
            case Backing.Copy copy -> {
                origin = copy;
                if (!copy.fits(bytes)) {
                    close();
                    throw new IllegalArgumentException(
                            "the file does not have " + bytes + " bytes");
                }
                ram = copy.map(bytes, reserved, arena);
                showEmptyPieces(copy);
                live = false;
            }
        }
    }

    /**
     * Leaves only those pieces still in which the copy has something. In the others a first write
     * copies no page, and {@link #settle} need not search them; a container has gigabytes of them.
     */
    private void showEmptyPieces(Backing.Copy copy) {
        still.set(0); // The origin is closed by settling, so one piece must need that.
        for (long at = PIECE; at < bytes(); ) {
            long next = copy.next(at);
            long end = next < bytes() ? next & -PIECE : bytes();
            if (end > at) {
                Mmap.show(ram.asSlice(at, end - at), file, at, false);
            }
            if (end < bytes()) {
                still.set((int) (end / PIECE));
            }
            at = end + PIECE;
        }
    }

    /**
     * Runs the RAM operations of a save on scratch memory, only to warm up the JVM: code is slow
     * the first time it runs, and a machine would be paused for that time.
     */
    public static void rehearse() {
        try (Arena arena = Arena.ofShared();
                RamFile file = new RamFile(new Backing.Fresh(), 2 * PAGE, 2 * PAGE, arena)) {
            file.freeze().close();
            file.ram.set(ValueLayout.JAVA_BYTE, PAGE, (byte) 1);
            file.discard(0, PAGE);
            file.prepare();
            file.settle(0);
        }
    }

    /** What the RAM's addresses show. */
    MemorySegment ram() {
        return ram;
    }

    /** Returns the file's descriptor, for sharing this VM's memory; valid until this is closed. */
    public int descriptor() {
        return file.descriptor();
    }

    private int pieces() {
        return Math.toIntExact((bytes() + PIECE - 1) / PIECE);
    }

    /** Size of the file. */
    public long bytes() {
        return ram.byteSize();
    }

    /** The file, to be read and written past the guest, and closed. */
    public HostFile open() {
        return file.open();
    }

    /** Returns how many bytes the file holds from an offset on; 0 once it is closed. */
    public synchronized long dataBytes(long from) {
        long sum = 0;
        if (!closed) {
            try (HostFile own = file.open()) {
                for (long at = own.nextData(from), hole;
                        at >= 0 && (hole = own.nextHole(at)) > at;
                        at = own.nextData(hole)) {
                    sum += hole - at;
                }
            }
        }
        return sum;
    }

    /** Gives whole pages back to the host; they read as zero. */
    synchronized void discard(long offset, long bytes) {
        long end = offset + bytes;
        for (long at = offset; at < end; ) {
            int piece = (int) (at / PIECE);
            long next = Math.min(end, (piece + 1) * PIECE);
            MemorySegment pages = ram.asSlice(at, next - at);
            if (still.get(piece)) {
                Mmap.discardCopy(pages);
                discarded.set((int) (at / PAGE), (int) (next / PAGE));
            } else if (!Mmap.discard(pages)) {
                pages.fill((byte) 0);
            }
            at = next;
        }
    }

    /**
     * Freezes the file at RAM's current content until {@link #settle} is called. All pieces must be
     * live.
     *
     * @return the file, for the caller to close
     */
    public synchronized HostFile freeze() {
        if (!still.isEmpty()) {
            throw new IllegalStateException("RAM is already frozen");
        }
        HostFile content = file.open();
        unloaded = Mmap.unload(ram);
        Mmap.show(ram, file, 0, true);
        still.set(0, pieces());
        live = false;
        return content;
    }

    /** Whether there is nothing for {@link #settle} to do. */
    public boolean live() {
        return live;
    }

    /** Sets what {@link #requestSettling} runs; it must return at once. */
    public void onSettlingRequest(Runnable action) {
        settlingRequest.set(action);
    }

    /** Asks once for RAM that was restored to be made live, so that other processes can map it. */
    public void requestSettling() {
        Runnable action = settlingRequest.getAndSet(null);
        if (action != null) {
            action.run();
        }
    }

    /** Does what {@link #settle} would have to do, as far as the machine may run meanwhile. */
    public void prepare() {
        Backing.Copy from;
        Mmap.Unloaded old;
        synchronized (this) {
            from = origin;
            old = unloaded;
            unloaded = null;
        }
        if (old != null) {
            old.close();
        }
        if (from != null) {
            try (HostFile own = file.open()) {
                from.copyTo(own, bytes());
            }
            synchronized (this) {
                origin = null;
            }
            from.close();
        }
    }

    /**
     * Makes still pieces live again, one at least.
     *
     * @param nanos how long that may take, roughly
     * @return whether all are live
     */
    public synchronized boolean settle(long nanos) {
        long start = System.nanoTime();
        if (closed || still.isEmpty()) {
            return true;
        }
        if (origin != null) {
            throw new IllegalStateException("the RAM file was not prepared");
        }
        try (HostFile own = file.open();
                PageMap map = new PageMap()) {
            do {
                settle(own, map, still.nextSetBit(0));
            } while (!still.isEmpty() && System.nanoTime() - start < nanos);
        }
        return still.isEmpty();
    }

    private void settle(HostFile own, PageMap map, int piece) {
        long start = piece * PIECE;
        long end = Math.min(start + PIECE, bytes());
        int first = (int) (start / PAGE);
        MemorySegment pages = ram.asSlice(start, end - start);
        BitSet changed = map.written(pages);
        changed.or(discarded.get(first, (int) (end / PAGE)));
        for (int from = changed.nextSetBit(0); from >= 0; ) {
            int to = changed.nextClearBit(from);
            write(own, start + (long) from * PAGE, start + (long) to * PAGE);
            from = changed.nextSetBit(to);
        }
        Mmap.show(pages, file, start, false);
        still.clear(piece);
        live = still.isEmpty();
        discarded.clear(first, (int) (end / PAGE));
    }

    /** Brings changed pages into the file, those of zeros as holes. */
    private void write(HostFile own, long start, long end) {
        for (long at = start; at < end; ) {
            boolean zero = zero(at);
            long next = at + PAGE;
            while (next < end && zero(next) == zero) {
                next += PAGE;
            }
            if (!zero || !own.allocate(HostFile.PUNCH_HOLE, at, next - at)) {
                own.writeAll(at, ram.asSlice(at, next - at));
            }
            at = next;
        }
    }

    /**
     * Returns the all-zero pages of a live piece to the host. The machine must be paused.
     *
     * @param piece 0, or the result of the previous call
     * @return the next piece with data, or -1 after the last one
     */
    public synchronized int trim(int piece) {
        long end = Math.min((piece + 1) * PIECE, bytes());
        if (closed) {
            return -1;
        }
        try (HostFile own = file.open()) {
            if (!still.get(piece)) {
                // To look at a hole by the mapping would fill it.
                for (long at = own.nextData(piece * PIECE); at >= 0 && at < end; ) {
                    long hole = own.nextHole(at);
                    // Not every host can tell.
                    hole = hole <= at ? end : Math.min(end, hole);
                    trim(at, hole);
                    at = own.nextData(hole);
                }
            }
            long next = end == bytes() ? -1 : own.nextData(end);
            return next < 0 ? -1 : (int) (next / PIECE);
        }
    }

    private void trim(long start, long end) {
        for (long at = start; at < end; at += PAGE) {
            long first = at;
            while (at < end && zero(at)) {
                at += PAGE;
            }
            if (at > first) {
                boolean _ = Mmap.discard(ram.asSlice(first, at - first));
            }
        }
    }

    /**
     * Moves each aligned 2 MiB that the guest has filled into a huge page, which takes no more
     * memory. The machine may run, but RAM must not be frozen or closed meanwhile.
     *
     * @param cancelled asked before each huge page
     * @return the bytes that are in huge pages
     */
    public long collapse(BooleanSupplier cancelled) {
        long huge = 0;
        int refusals = 0;
        try (HostFile own = file.open()) {
            for (long data = own.nextData(0), hole;
                    live && data >= 0 && (hole = own.nextHole(data)) > data;
                    data = own.nextData(hole)) {
                for (long at = data + Mmap.HUGE_PAGE - 1 & -Mmap.HUGE_PAGE;
                        at + Mmap.HUGE_PAGE <= hole;
                        at += Mmap.HUGE_PAGE) {
                    if (refusals == MOST_REFUSALS || cancelled.getAsBoolean()) {
                        return huge;
                    }
                    if (Mmap.collapseShared(ram.asSlice(at, Mmap.HUGE_PAGE))) {
                        huge += Mmap.HUGE_PAGE;
                    } else {
                        refusals++;
                    }
                }
            }
        }
        return huge;
    }

    private boolean zero(long page) {
        return MemorySegment.mismatch(ram, page, page + PAGE, ZEROS, 0, PAGE) < 0;
    }

    /** Closes the files; the addresses go with their arena. */
    @Override
    public synchronized void close() {
        closed = true;
        live = true;
        file.close();
        if (unloaded != null) {
            unloaded.close();
        }
        if (origin != null) {
            origin.close();
        }
    }
}
