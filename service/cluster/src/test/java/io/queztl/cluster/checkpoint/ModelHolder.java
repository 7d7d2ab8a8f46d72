package io.queztl.cluster.checkpoint;

import static java.util.Objects.requireNonNull;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.images.disk.DiskChange;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.journal.Journal;
import io.queztl.store.journal.JournalFormat;
import io.queztl.store.journal.WriteLog;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** A holder with a real journal, and its connection to a runner. A disk is a list of numbers. */
final class ModelHolder {
    private static final int SEGMENT_BYTES = 200;

    /** A checkpoint with its data. */
    record Copy(Checkpoint checkpoint, List<Integer> disk) {}

    final String name;
    private final Random random;
    MemorySegments files;
    Journal journal;
    @Nullable Copy copy;

    /** The checkpoint that is on its way here. */
    @Nullable Copy arriving;

    private WriteLog.@Nullable Cursor cursor;
    private Journal.@Nullable Writer writer;

    /** The answer to a sync that is on its way to the runner. */
    private @Nullable Long answer;

    ModelHolder(String name, Random random) throws IOException {
        this.name = name;
        this.random = random;
        files = new MemorySegments(random);
        journal = new Journal(files, SEGMENT_BYTES);
    }

    static DiskChange change(int block, int value) {
        byte[] data = ByteBuffer.allocate(Integer.BYTES).putInt(value).array();
        return new DiskChange(0, DiskChange.Kind.WRITE, block, data.length, data);
    }

    /** Takes the next step of the connection. */
    void pump(WriteLog log, long epoch) {
        try {
            if (cursor == null || writer == null) {
                cursor = log.connect(name);
                writer = journal.open(cursor.start(), epoch);
            } else if (answer != null) {
                cursor.synced(answer);
                answer = null;
            } else {
                long number = cursor.sent();
                for (DiskChange change : cursor.take(random.nextInt(300))) {
                    DataInputStream in =
                            new DataInputStream(
                                    new ByteArrayInputStream(
                                            JournalFormat.encode(++number, change)));
                    writer.append(in.read(), in);
                }
                answer = random.nextInt(4) == 0 ? null : writer.sync();
            }
        } catch (IOException e) {
            disconnect();
        }
    }

    /** The holder may take any time to notice. */
    void disconnect() {
        if (cursor != null) {
            cursor.close();
        }
        if (writer != null && random.nextBoolean()) {
            writer.close();
        }
        cursor = null;
        writer = null;
        answer = null;
    }

    /** An answer that has left before may still arrive. */
    void cutPower() throws IOException {
        files.cutPower();
        journal = new Journal(files, SEGMENT_BYTES);
        journal.base(copy == null ? null : copy.checkpoint().position());
        arriving = null;
        if (cursor != null && answer != null) {
            try {
                cursor.synced(answer);
            } catch (IOException e) {
                // The runner has moved on.
            }
        }
        writer = null;
        disconnect();
    }

    void commit() {
        if (arriving != null && !files.full) {
            copy = arriving;
            journal.truncate(copy.checkpoint().position());
        }
        arriving = null;
    }

    void delete() throws IOException {
        disconnect();
        copy = null;
        arriving = null;
        files = new MemorySegments(random);
        journal = new Journal(files, SEGMENT_BYTES);
    }

    List<Integer> restore() throws IOException {
        List<Integer> disk = new ArrayList<>(requireNonNull(copy).disk());
        if (copy.checkpoint().position() instanceof Position from) {
            journal.replay(
                    from,
                    (_, change) ->
                            disk.set(
                                    (int) change.offset(),
                                    ByteBuffer.wrap(change.data()).getInt()));
        }
        return disk;
    }
}
