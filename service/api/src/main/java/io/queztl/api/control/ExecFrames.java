package io.queztl.api.control;

import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The frames that a control connection carries in both directions after the answer to {@code exec}:
 * kind [1], big-endian length [4], and the data.
 */
public final class ExecFrames {
    /** To the VM: the command's standard input; empty at its end. */
    public static final int INPUT = 0;

    /** From the VM: the command's standard output. */
    public static final int OUTPUT = 1;

    /** From the VM: the command's standard error. */
    public static final int ERROR = 2;

    /** From the VM, the last frame: the command's exit status [4]. */
    public static final int STATUS = 3;

    /** From the VM, the last frame: an error message in place of a status. */
    public static final int FAILURE = 4;

    /** To the VM: rows [2] and columns [2] of the terminal. */
    public static final int RESIZE = 5;

    /** To the VM: the reader of a stream ({@link #OUTPUT} or {@link #ERROR} [1]) has closed it. */
    public static final int READER_GONE = 6;

    /** From the VM, if requested: how many bytes [8] of its input the command has read. */
    public static final int CONSUMED = 7;

    /**
     * From the VM, the first frame of a resumed program: how many bytes [8] of input it has been
     * sent, and whether [1] that input has ended.
     */
    public static final int RESUMED = 8;

    /** From the VM, the last frame: the VM has migrated before the program started. */
    public static final int NOT_STARTED = 9;

    /** From the node, the first frame: {@link Operation.ExecStarted#session}. */
    public static final int SESSION = 10;

    /** The longest frame, in bytes. */
    public static final int MAX = 1 << 16;

    private static final int HEADER = 5;

    private ExecFrames() {}

    /**
     * A received frame.
     *
     * @param kind one of the constants
     */
    public record Frame(int kind, byte[] data) {}

    /** Sends a frame, or several if one is not enough. */
    public static void send(
            ControlConnection connection, int kind, byte[] bytes, int start, int length)
            throws IOException {
        int done = 0;
        do {
            int n = Math.min(MAX, length - done);
            ByteBuffer frame = ByteBuffer.allocate(HEADER + n);
            frame.put((byte) kind).putInt(n).put(bytes, start + done, n).flip();
            connection.write(frame);
            done += n;
        } while (done < length);
    }

    /** Sends a frame. */
    public static void send(ControlConnection connection, int kind, ByteBuffer bytes)
            throws IOException {
        send(connection, kind, bytes.array(), 0, bytes.capacity());
    }

    /** Returns a stream whose bytes are sent as frames. */
    public static OutputStream stream(ControlConnection connection, int kind) {
        return new OutputStream() {
            @Override
            public void write(int b) throws IOException {
                write(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                if (length > 0) {
                    send(connection, kind, bytes, start, length);
                }
            }
        };
    }

    /** Returns the frames of a connection as a stream, which owns the connection. */
    public static VmStream over(ControlConnection connection) {
        return over(connection, null);
    }

    /**
     * Like {@link #over(ControlConnection)}, but starts with a {@link #SESSION} frame unless that
     * is null.
     */
    public static VmStream over(ControlConnection connection, @Nullable String session) {
        return new VmStream() {
            private @Nullable String unread = session;

            @Override
            public @Nullable Frame read() throws IOException {
                if (unread != null) {
                    Frame first = new Frame(SESSION, unread.getBytes(StandardCharsets.UTF_8));
                    unread = null;
                    return first;
                }
                try {
                    return ExecFrames.read(connection);
                } catch (EOFException e) {
                    return null;
                }
            }

            @Override
            public void write(int kind, byte[] bytes, int length) throws IOException {
                send(connection, kind, bytes, 0, length);
            }

            @Override
            public void close() throws IOException {
                connection.close();
            }
        };
    }

    /**
     * Reads a frame.
     *
     * @throws IOException also if the connection ends or the frame is too long
     */
    public static Frame read(ControlConnection connection) throws IOException {
        byte[] header = new byte[HEADER];
        connection.readFully(header, 0, HEADER);
        ByteBuffer b = ByteBuffer.wrap(header);
        int kind = b.get();
        int length = b.getInt();
        if (length < 0 || length > MAX) {
            throw new IOException("a frame is too long");
        }
        byte[] data = new byte[length];
        connection.readFully(data, 0, length);
        return new Frame(kind, data);
    }
}
