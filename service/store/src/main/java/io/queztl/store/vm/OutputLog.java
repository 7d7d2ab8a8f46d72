package io.queztl.store.vm;

import io.queztl.base.process.AttachedInput;
import io.queztl.base.process.HostIo;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The output of a container's command, as frames with a time and a stream ({@code
 * docs/formats/vms.md}). No frame crosses a MiB boundary, so that the start of the file can become
 * a hole. Several threads may write while other processes read.
 */
public final class OutputLog implements Closeable {
    /** No frame crosses a block boundary, and holes consist of whole blocks. */
    static final int BLOCK = 1 << 20;

    static final int HEADER = 16;

    /** The most data in a frame. */
    static final int MAX = 1 << 16;

    /** The position is not known before the first write. */
    private static final long AT_END = -1;

    /** The stream of a frame. */
    public enum Kind {
        /** Padding: the next frame is in the next block. */
        NONE,
        OUTPUT,
        ERRORS
    }

    /**
     * A piece of output.
     *
     * @param time when the command wrote it
     */
    public record Frame(Kind kind, Instant time, byte[] data) {}

    private final FileChannel file;
    private long at; // guarded by this

    private OutputLog(FileChannel file, long at) {
        this.file = file;
        this.at = at;
    }

    /** Returns the path of a VM's output log, which may not exist. */
    public static Path file(StoredVm vm) {
        return vm.folder().resolve("output");
    }

    /** Creates the log of a new VM, which turns recording on. */
    public static void begin(StoredVm vm) throws IOException {
        Files.createFile(file(vm));
    }

    /** Opens a VM's log for appending; null if it has none. */
    public static @Nullable OutputLog of(StoredVm vm) throws IOException {
        Path path = file(vm);
        if (!Files.exists(path)) {
            return null;
        }
        // Append after the last complete frame: a process may have been killed within one.
        long end = 0;
        try (OutputReader reader = new OutputReader(path)) {
            while (reader.next() != null) {
                end = reader.position();
            }
        }
        CappedLog.watch(path);
        FileChannel file = FileChannel.open(path, StandardOpenOption.WRITE);
        file.truncate(end);
        return new OutputLog(file, end);
    }

    /** Opens the log of a migrating VM, to which the source adds frames until this process does. */
    public static OutputLog continued(StoredVm vm) throws IOException {
        CappedLog.watch(file(vm));
        return new OutputLog(FileChannel.open(file(vm), StandardOpenOption.WRITE), AT_END);
    }

    private synchronized void write(Kind kind, byte[] bytes, int start, int length)
            throws IOException {
        if (at == AT_END) {
            at = file.size();
        }
        if (at % BLOCK + HEADER + length > BLOCK) {
            at = (at / BLOCK + 1) * BLOCK;
        }
        Instant now = Instant.now();
        ByteBuffer frame = ByteBuffer.allocate(HEADER + length);
        frame.putInt(kind.ordinal()).putInt(length);
        frame.putLong(TimeUnit.SECONDS.toNanos(now.getEpochSecond()) + now.getNano());
        frame.put(bytes, start, length).flip();
        while (frame.hasRemaining()) {
            at += file.write(frame, at);
        }
    }

    /** Returns a stream that records its bytes and copies them to another stream. */
    private OutputStream stream(Kind kind, OutputStream also) {
        return new OutputStream() {
            @Override
            public void write(int b) throws IOException {
                write(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                for (int done = 0; done < length; done += MAX) {
                    OutputLog.this.write(kind, bytes, start + done, Math.min(MAX, length - done));
                }
                also.write(bytes, start, length);
                also.flush();
            }
        };
    }

    /** Returns the streams for a VM whose command clients attach to. */
    public HostIo streams(HostIo io) {
        return new HostIo(
                new AttachedInput(),
                stream(Kind.OUTPUT, io.out()),
                io.err(),
                null,
                io.standard(),
                stream(Kind.ERRORS, io.errors()));
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
