package io.queztl.store.journal;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.images.disk.DiskChange;
import io.queztl.linux.Log;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The disk changes of one VM that a holder has beside its checkpoint. Each segment has consecutive
 * changes of one stream. Those that continue the checkpoint without a gap are the <em>chain</em>,
 * which a failover replays; its end is the {@link #reach}.
 *
 * <pre>
 *   checkpoint ──▶ 11..40 ──▶ 35..60      90..120
 *      at 20         the chain      ▲     waits for a checkpoint at 89 or later
 *                                 reach
 * </pre>
 *
 * <p>Thread-safe. A new {@link Writer} ends the previous one, whose sender may be dead.
 */
public final class Journal {
    private final Segments storage;
    private final long segmentBytes;

    // guarded by this
    private final List<Segment> segments = new ArrayList<>();
    private long nextFile;
    private long epoch;
    private @Nullable Position base;
    private @Nullable Writer writer;

    /** Receives the changes of a {@link #replay}. */
    @FunctionalInterface
    public interface Sink {
        /** Takes the next one. */
        void accept(long number, DiskChange change) throws IOException;
    }

    private static final class Segment {
        final long file;
        final Position after;

        /** The number of its last durable change. */
        long last;

        Segment(long file, Position after) {
            this.file = file;
            this.after = after;
            last = after.number();
        }

        boolean isOf(@Nullable Position position) {
            return position != null && after.stream().equals(position.stream());
        }
    }

    /**
     * Reads a journal. Each segment ends before its first invalid change.
     *
     * @param segmentBytes the size from which a new segment is begun
     */
    public Journal(Segments storage, long segmentBytes) throws IOException {
        this.storage = storage;
        this.segmentBytes = segmentBytes;
        for (long file : storage.recover()) {
            nextFile = Math.max(nextFile, file + 1);
            scan(file);
        }
    }

    private DataInputStream input(long file) throws IOException {
        return new DataInputStream(new BufferedInputStream(storage.read(file), 1 << 16));
    }

    private void scan(long file) throws IOException {
        Segment segment = null;
        try (DataInputStream in = input(file)) {
            segment = new Segment(file, JournalFormat.readHeader(in));
            segments.add(segment);
            for (int first = in.read(); first >= 0; first = in.read()) {
                DiskChange _ = JournalFormat.read(segment.last + 1, first, in);
                segment.last++;
            }
        } catch (EOFException | JournalFormat.InvalidException e) {
            if (segment == null) {
                storage.delete(file);
            }
        }
    }

    private List<Segment> chain() {
        List<Segment> chain = new ArrayList<>();
        long end = base == null ? 0 : base.number();
        segments.sort(Comparator.comparingLong(each -> each.after.number()));
        for (Segment each : segments) {
            if (each.isOf(base) && each.after.number() <= end && each.last > end) {
                chain.add(each);
                end = each.last;
            }
        }
        return chain;
    }

    /** Returns how far a failover would get; null if the checkpoint is of no stream. */
    public synchronized @Nullable Position reach() {
        List<Segment> chain = chain();
        return base == null || chain.isEmpty()
                ? base
                : new Position(base.stream(), chain.getLast().last);
    }

    /** Sets the position of the checkpoint; null if there is no intact one, or it has none. */
    public synchronized void base(@Nullable Position position) {
        base = position;
    }

    /** Like {@link #base}, for a new checkpoint that is durable; deletes what that replaces. */
    public synchronized void truncate(@Nullable Position position) {
        base = position;
        Writer open = writer;
        if (open != null && open.segment != null && open.isCoveredBy(position)) {
            open.endSegment();
        }
        deleteIf(each ->
                position != null && each.isOf(position)
                        ? each.last <= position.number()
                        : open == null || !each.isOf(open.end));
    }

    @SuppressWarnings("ReferenceEquality")
    private void deleteIf(Predicate<Segment> useless) {
        for (Segment each : List.copyOf(segments)) {
            if ((writer == null || writer.segment != each) && useless.test(each)) {
                try {
                    storage.delete(each.file);
                    segments.remove(each);
                } catch (IOException e) {
                    Log.debug(Journal.class, "deleting a segment; it is tried again", e);
                }
            }
        }
    }

    /** Sets the lowest epoch that may write, and ends the writer. The caller stores the epoch. */
    public synchronized void fence(long lowest) {
        epoch = lowest;
        if (writer != null) {
            writer.close();
        }
    }

    /**
     * Begins to store the changes after a position.
     *
     * @param senderEpoch the epoch that entitles the sender
     */
    public synchronized Writer open(Position after, long senderEpoch) throws IOException {
        if (senderEpoch < epoch) {
            throw new IOException("the VM has moved on to epoch " + epoch);
        }
        if (writer != null) {
            writer.close();
        }
        if (segments.stream().noneMatch(each -> each.isOf(after) && each.last >= after.number())) {
            List<Segment> chain = chain();
            deleteIf(each -> !chain.contains(each));
        }
        writer = new Writer(after);
        return writer;
    }

    /**
     * Reads the chain.
     *
     * @param from the position of the checkpoint that it is to continue
     * @throws JournalFormat.InvalidException if it has been damaged
     */
    public synchronized void replay(Position from, Sink sink) throws IOException {
        if (!from.equals(base)) {
            throw new IOException("the checkpoint has been replaced meanwhile");
        }
        long done = from.number();
        for (Segment segment : chain()) {
            try (DataInputStream in = input(segment.file)) {
                long number = JournalFormat.readHeader(in).number();
                while (number < segment.last) {
                    DiskChange change = JournalFormat.read(++number, in.readUnsignedByte(), in);
                    if (number > done) {
                        sink.accept(number, change);
                    }
                }
            } catch (EOFException e) {
                throw new JournalFormat.InvalidException("end");
            }
            done = segment.last;
        }
    }

    /** Appends consecutive changes. A failure closes it. The journal's lock guards it. */
    public final class Writer implements AutoCloseable {
        private Position end;
        private @Nullable Segment segment;
        private Segments.@Nullable Output output;
        private long bytes;

        private Writer(Position after) {
            end = after;
        }

        private boolean isCoveredBy(@Nullable Position checkpoint) {
            return checkpoint != null
                    && checkpoint.stream().equals(end.stream())
                    && checkpoint.number() >= end.number();
        }

        @SuppressWarnings("ReferenceEquality")
        private boolean isOpen() {
            return writer == this;
        }

        private void requireOpen() throws IOException {
            if (!isOpen()) {
                throw new IOException("a failover or another connection has taken over");
            }
        }

        /** Reads the next change, whose first byte has been read, and appends it. */
        public void append(int first, DataInputStream in) throws IOException {
            // Only the sender's thread changes the end.
            long number = end.number() + 1;
            byte[] encoded = JournalFormat.encode(number, JournalFormat.read(number, first, in));
            synchronized (Journal.this) {
                requireOpen();
                try {
                    if (bytes >= segmentBytes) {
                        syncSegment();
                        endSegment();
                    }
                    output().write(encoded);
                } catch (IOException e) {
                    close();
                    throw e;
                }
                bytes += encoded.length;
                end = new Position(end.stream(), number);
            }
        }

        private Segments.Output output() throws IOException {
            if (output == null) {
                long file = nextFile++;
                output = storage.create(file);
                segment = new Segment(file, end);
                segments.add(segment);
                output.write(JournalFormat.header(end));
            }
            return output;
        }

        private void syncSegment() throws IOException {
            if (output != null && segment != null && segment.last < end.number()) {
                output.sync();
                segment.last = end.number();
            }
        }

        private void endSegment() {
            try (Segments.Output _ = output) {
                output = null;
                segment = null;
                bytes = 0;
            } catch (IOException e) {
                Log.debug(Journal.class, "closing a segment", e);
            }
        }

        /**
         * Makes the changes durable, and returns the number up to which a failover would have this
         * stream, or {@link JournalFormat#NO_CHECKPOINT}.
         */
        public long sync() throws IOException {
            synchronized (Journal.this) {
                requireOpen();
                try {
                    syncSegment();
                } catch (IOException e) {
                    close();
                    throw e;
                }
                return reach() instanceof Position reach && reach.stream().equals(end.stream())
                        ? reach.number()
                        : JournalFormat.NO_CHECKPOINT;
            }
        }

        /** Drops the changes since the last {@link #sync}. */
        @Override
        public void close() {
            synchronized (Journal.this) {
                if (isOpen()) {
                    endSegment();
                    writer = null;
                }
            }
        }
    }
}
