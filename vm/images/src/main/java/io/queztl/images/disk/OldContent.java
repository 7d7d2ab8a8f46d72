package io.queztl.images.disk;

import io.queztl.linux.Reasons;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The content of an image at one moment, while the image changes. Each unit is read once: by the
 * copier, or earlier by a writer that is about to change it. The writer buffers the unit here and
 * continues, so it waits only for its own disk as long as the copier keeps up.
 */
final class OldContent {
    /** Bytes of a unit: a cluster of the qcow2 that it goes to. */
    static final int UNIT = 1 << 16;

    /** Units that are found to be nothing at one look, at most. */
    private static final int LOOK = 4096;

    /** Pieces that wait to be written elsewhere, at most: 16 MiB. */
    private static final int MAX_KEPT = 256;

    /** How long a writer to the image waits for a target disk that accepts no data. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(20);

    static final MemorySegment ZEROES = MemorySegment.ofArray(new byte[UNIT]);

    /**
     * A part of it, of whole units.
     *
     * @param data as many bytes or more, null for zeroes
     */
    record Piece(long offset, long length, @Nullable MemorySegment data) {}

    /** What is left out, because the file below the copy has it. */
    enum Below {
        NOTHING,
        /** What the image has of the lowest one below it; if there is none, all it has. */
        LOWEST,
        /** What has not changed since an earlier moment. */
        EARLIER
    }

    private final DiskImage image;
    private final Below below;

    /** Units that have changed since the earlier moment; known from {@link #begin} on. */
    private final BitSet changed = new BitSet();

    /** Set by {@link #begin}, which runs before any content is buffered. */
    private long size;

    private int units;

    // guarded by this
    private boolean begun;
    private boolean held;
    private final BitSet taken = new BitSet();

    /** The ends of the runs that are being read, by their starts. */
    private final TreeMap<Integer, Integer> reading = new TreeMap<>();

    private final ArrayDeque<Piece> kept = new ArrayDeque<>();
    private final ArrayDeque<MemorySegment> buffers = new ArrayDeque<>();

    /** All units below it are taken. */
    private int first;

    private long written;
    private @Nullable String stopped;

    OldContent(DiskImage image, Below below) {
        this.image = image;
        this.below = below;
    }

    /**
     * Creates the content of an image that cannot tell its zeros quickly.
     *
     * @param allocated all units with data, except those that {@link #begin} is given
     */
    OldContent(DiskImage image, BitSet allocated) {
        this(image, Below.EARLIER); // the moment at which it was empty
        changed.or(allocated);
    }

    /**
     * This is the moment. No request to the image may be at work.
     *
     * @param since units that have changed since the earlier moment
     */
    synchronized void begin(BitSet since) {
        changed.or(since);
        size = image.size();
        units = Math.toIntExact((size + UNIT - 1) / UNIT);
        begun = true;
        notifyAll();
    }

    /** Blocks writes to the image until {@link #release}. Call before the copy begins. */
    synchronized void hold() {
        held = true;
    }

    /**
     * The image may be changed again.
     *
     * @param taken whether all that it held is somewhere else already
     */
    synchronized void release(boolean taken) {
        held = false;
        if (taken) {
            this.taken.set(0, units);
            first = units;
        }
        notifyAll();
    }

    /**
     * Waits for the moment.
     *
     * @return bytes that the image had then
     * @throws ImageException if it was stopped first
     */
    synchronized long awaitBegin() throws ImageException {
        while (!begun && stopped == null) {
            await(PATIENCE_NANOS);
        }
        checkNotStopped();
        return size;
    }

    /** Keeps what a range holds, which is about to change; never throws. */
    void keep(long offset, long length) {
        if (offset < 0 || length <= 0 || offset >= size) {
            return;
        }
        long last = offset + Math.min(length, size - offset) - 1;
        boolean more = true;
        while (more) {
            more = awaitRoom() && take((int) (offset / UNIT), (int) (last / UNIT) + 1);
        }
    }

    /**
     * What is next to be written elsewhere, null if that was all.
     *
     * @throws ImageException once it was stopped: the end of an error message that says why
     */
    @Nullable Piece next() throws ImageException {
        for (; ; ) {
            synchronized (this) {
                checkNotStopped();
                Piece piece = kept.poll();
                if (piece != null) {
                    return piece;
                }
            }
            if (!take(0, units)) {
                synchronized (this) {
                    if (kept.isEmpty() && stopped == null) {
                        return null;
                    }
                }
            }
        }
    }

    /** A piece is written, and its memory free. */
    synchronized void written(Piece piece) {
        written++;
        if (piece.data() != null) {
            buffers.push(piece.data());
        }
        notifyAll();
    }

    /** Stops the copy: no thread waits any longer, and no content is buffered. */
    synchronized void stop(String why) {
        if (stopped == null) {
            stopped = why;
            kept.clear();
            notifyAll();
        }
    }

    private void checkNotStopped() throws ImageException {
        if (stopped != null) {
            throw new ImageException(stopped);
        }
    }

    /** Waits while too much is buffered; false if buffering has stopped. */
    private synchronized boolean awaitRoom() {
        while (held && stopped == null) {
            await(PATIENCE_NANOS);
        }
        long seen = written;
        long deadline = System.nanoTime() + PATIENCE_NANOS;
        while (stopped == null && kept.size() >= MAX_KEPT) {
            long left = deadline - System.nanoTime();
            if (seen != written) {
                seen = written;
                deadline = System.nanoTime() + PATIENCE_NANOS;
            } else if (left <= 0) {
                stop("its file accepts no data");
            } else {
                await(left);
            }
        }
        return stopped == null;
    }

    /** Waits for a change, which may not have come when it returns. */
    private synchronized void await(long nanos) {
        try {
            TimeUnit.NANOSECONDS.timedWait(this, nanos);
        } catch (InterruptedException e) {
            // Preserve the interrupt for the caller. An extra check does no harm.
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Takes the first remaining run of similar units in a range.
     *
     * @return false if no unit remains and no thread is reading one
     */
    private boolean take(int from, int to) {
        int start;
        int count;
        synchronized (this) {
            start = taken.nextClearBit(Math.max(from, first));
            while (start >= to) {
                Map.Entry<Integer, Integer> busy = reading.lowerEntry(to);
                if (stopped != null || busy == null || busy.getValue() <= from) {
                    return false;
                }
                await(PATIENCE_NANOS);
                start = taken.nextClearBit(Math.max(from, first));
            }
            count = clearRun(taken, start, Math.min(to - start, LOOK));
            taken.set(start, start + count);
            reading.put(start, start + count);
            if (from <= first) {
                first = start + count;
            }
        }
        Piece piece = null;
        int done = 0;
        try {
            int same = below(start, count);
            int zeroes = same > 0 ? 0 : alike(start, count, image::zeroRun);
            done = Math.max(same, zeroes);
            if (done == 0) {
                // Release the other units, so that no thread waits for this read.
                giveBack(start + 1, start + count);
                count = 1;
                done = 1;
                piece = read(start);
            } else if (zeroes > 0) {
                piece = new Piece(offset(start), offset(start + done) - offset(start), null);
            }
        } catch (IOException | RuntimeException | OutOfMemoryError e) {
            // The caller is about to write to a disk; fail the copy, not that write.
            stop(Reasons.withFile(e));
        } finally {
            giveBack(start + done, start + count);
            took(start, start + done, piece);
        }
        return true;
    }

    /** Others may take these units. */
    private synchronized void giveBack(int from, int to) {
        if (from < to) {
            taken.clear(from, to);
            int start = reading.floorKey(from);
            if (start == from) {
                reading.remove(start);
            } else {
                reading.put(start, from);
            }
            first = Math.min(first, from);
            notifyAll();
        }
    }

    /** These units may change. */
    private synchronized void took(int from, int to, @Nullable Piece piece) {
        if (from < to) {
            reading.remove(from);
        }
        // Where nothing is below the copy, zeroes are what it has anyway.
        boolean needed = below != Below.NOTHING || piece != null && piece.data() != null;
        if (piece != null && needed && stopped == null) {
            kept.add(piece);
        }
        notifyAll();
    }

    /** Counts the clear bits from a start on, and looks no further than {@code most} bits. */
    private static int clearRun(BitSet bits, int start, int most) {
        int next = bits.get(start, start + most).nextSetBit(0);
        return next < 0 ? most : next;
    }

    private long offset(int unit) {
        return Math.min(size, (long) unit * UNIT);
    }

    /** What a part of the image begins with: bytes of one kind. */
    private interface Run {
        long length(long offset, long length) throws IOException;
    }

    /** How many of the units, from the first on, are of one kind. */
    private int alike(int start, int count, Run run) throws IOException {
        long length = offset(start + count) - offset(start);
        long found = run.length(offset(start), length);
        return found == length ? count : (int) (found / UNIT);
    }

    /** How many of the units, from the first on, the file below the copy has. */
    private int below(int start, int count) throws IOException {
        return switch (below) {
            case NOTHING -> 0;
            case LOWEST -> alike(start, count, this::inherited);
            case EARLIER -> clearRun(changed, start, count);
        };
    }

    private long inherited(long offset, long length) throws IOException {
        return image instanceof Qcow2Image q ? q.inherited(offset, length) : length;
    }

    private Piece read(int unit) throws IOException {
        long length = offset(unit + 1) - offset(unit);
        MemorySegment data = buffer();
        MemorySegment part = data.asSlice(0, length);
        image.read(offset(unit), part);
        if (MemorySegment.mismatch(part, 0, length, ZEROES, 0, length) >= 0) {
            return new Piece(offset(unit), length, data);
        }
        synchronized (this) {
            buffers.push(data);
        }
        return new Piece(offset(unit), length, null);
    }

    private MemorySegment buffer() {
        synchronized (this) {
            MemorySegment free = buffers.poll();
            if (free != null) {
                return free;
            }
        }
        return Arena.ofAuto().allocate(UNIT, 4096);
    }
}
