package io.queztl.base.process;

import io.queztl.linux.PipePreview;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Standard input for a guest program. From a pipe or a file, only the bytes that the program has
 * read are consumed. The rest remains for the next reader, as if the program ran on the host: a
 * shell's {@code while read} loop continues with its next line. Not thread-safe.
 */
public interface InputSource {
    /**
     * Copies the unconsumed bytes that follow the first {@code skip}. Blocks if {@code skip} is 0,
     * or if the source cannot be read without consuming it.
     *
     * @return the number of bytes; 0 if none is available yet, -1 at the end
     */
    int peek(byte[] target, long skip) throws IOException;

    /** Consumes bytes that the program has read. */
    void take(long bytes) throws IOException;

    /** A stream that does not support peeking: everything is consumed as it is read. */
    static InputSource of(InputStream in) {
        return new InputSource() {
            @Override
            public int peek(byte[] target, long skip) throws IOException {
                return in.read(target);
            }

            @Override
            public void take(long bytes) {}
        };
    }

    /** Standard input of this process. */
    static InputSource ofProcess() {
        FileInputStream in = new FileInputStream(FileDescriptor.in);
        return switch (kind()) {
            case PIPE -> {
                PipePreview pipe = PipePreview.of(0);
                yield pipe == null ? of(in) : of(pipe);
            }
            case FILE -> of(in.getChannel());
            case OTHER -> of(in);
        };
    }

    /** A pipe. */
    static InputSource of(PipePreview pipe) {
        return new InputSource() {
            @Override
            public int peek(byte[] target, long skip) {
                return pipe.peek(target, Math.toIntExact(skip));
            }

            @Override
            public void take(long bytes) {
                pipe.take(bytes);
            }
        };
    }

    /** A file, whose position is shared with the parent process. */
    static InputSource of(FileChannel file) {
        return new InputSource() {
            @Override
            public int peek(byte[] target, long skip) throws IOException {
                return file.read(ByteBuffer.wrap(target), file.position() + skip);
            }

            @Override
            public void take(long bytes) throws IOException {
                file.position(file.position() + bytes);
            }
        };
    }

    private static Kind kind() {
        try {
            Object mode = Files.getAttribute(Path.of("/proc/self/fd/0"), "unix:mode");
            return switch ((Integer) mode & 0170000) {
                case 0010000 -> Kind.PIPE;
                case 0100000 -> Kind.FILE;
                default -> Kind.OTHER;
            };
        } catch (IOException | RuntimeException e) {
            return Kind.OTHER; // a system without /proc
        }
    }

    /** The type of file behind a descriptor. */
    enum Kind {
        PIPE,
        FILE,
        OTHER
    }
}
