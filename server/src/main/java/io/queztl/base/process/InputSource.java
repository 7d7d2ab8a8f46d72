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
 * Standard input that a guest's program reads. Of a pipe and of a file only what the program has
 * read is taken, so that the rest is there for whoever reads next, as if the program ran here: a
 * shell's {@code while read} loop goes on with its next line. One thread at a time uses it.
 */
public interface InputSource {
    /**
     * Copies what comes behind the first {@code skip} bytes that are not taken yet; waits for it if
     * {@code skip} is 0, or if there is no way to look without taking.
     *
     * @return how many bytes; 0 if there is nothing yet, -1 at the end
     */
    int peek(byte[] target, long skip) throws IOException;

    /** Takes bytes that the program has read. */
    void take(long bytes) throws IOException;

    /** A stream that cannot be looked into: all that comes is taken. */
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

    /** A file, whose position is shared with whoever has started this process. */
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

    /** What there is behind a descriptor. */
    enum Kind {
        PIPE,
        FILE,
        OTHER
    }
}
