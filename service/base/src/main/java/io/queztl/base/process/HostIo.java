package io.queztl.base.process;

import io.queztl.base.ErrorCode;
import io.queztl.linux.PipePreview;
import io.queztl.linux.Terminal;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The three standard streams of a command.
 *
 * @param in unbuffered
 * @param out unbuffered
 * @param err flushed at each line
 * @param terminal the terminal behind {@code in}, or null if there is none
 * @param standard whether these are the streams of this process
 * @param errors receives a guest program's standard error; usually {@code err}, which also carries
 *     Queztl's own messages
 */
public record HostIo(
        InputStream in,
        OutputStream out,
        PrintStream err,
        @Nullable Terminal terminal,
        boolean standard,
        OutputStream errors) {
    /** Used for a terminal that reports no size. */
    public static final Terminal.Size DEFAULT_SIZE = new Terminal.Size(24, 80);

    /** Empty input and discarded output. */
    public static final HostIo NONE =
            new HostIo(
                    InputStream.nullInputStream(),
                    OutputStream.nullOutputStream(),
                    new PrintStream(OutputStream.nullOutputStream()),
                    null);

    /** Streams of a caller that runs the command inside its own process. */
    public HostIo(InputStream in, OutputStream out, PrintStream err, @Nullable Terminal terminal) {
        this(in, out, err, terminal, false);
    }

    /** Streams where the guest's standard error goes to {@code err}. */
    public HostIo(
            InputStream in,
            OutputStream out,
            PrintStream err,
            @Nullable Terminal terminal,
            boolean standard) {
        this(in, out, err, terminal, standard, err);
    }

    /** Standard output for lines of text. */
    public PrintStream lines() {
        return new PrintStream(out, true, StandardCharsets.UTF_8);
    }

    /**
     * Returns the streams of this process. They have no terminal while the process is a background
     * job, as after {@code &}.
     */
    public static HostIo ofProcess() {
        Terminal terminal = new Terminal(0);
        boolean there = terminal.isTerminal();
        boolean ours = there && terminal.isForeground();
        return new HostIo(
                // Reading a terminal from the background stops the process.
                there && !ours
                        ? InputStream.nullInputStream()
                        : new FileInputStream(FileDescriptor.in),
                new CheckedOutput(new FileOutputStream(FileDescriptor.out)),
                new PrintStream(
                        new FileOutputStream(FileDescriptor.err), true, StandardCharsets.UTF_8),
                ours ? terminal : null,
                true);
    }

    /** Whether both input and output are on a terminal. */
    public boolean onTerminal() {
        return terminal != null && (!standard || new Terminal(1).isTerminal());
    }

    /** Returns the terminal's size, 80x24 if it reports none, or null without a terminal. */
    public Terminal.@Nullable Size size() {
        if (terminal == null) {
            return null;
        }
        Terminal.Size size = terminal.size();
        return size.rows() == 0 || size.columns() == 0 ? DEFAULT_SIZE : size;
    }

    /** Returns these streams without their terminal. */
    public HostIo withoutTerminal() {
        return new HostIo(in, out, err, null, standard, errors);
    }

    /** Whether clients attach to the streams of the guest's command later. */
    public boolean attached() {
        return in instanceof AttachedInput;
    }

    /** Returns the standard input for a guest program. */
    public InputSource input() {
        return standard && in instanceof FileInputStream
                ? InputSource.ofProcess()
                : InputSource.of(in);
    }

    /**
     * Prints an error message on its own line.
     *
     * @return {@code status}
     */
    public int fail(int status, @Nullable String message) {
        err.println("queztl: " + message);
        return status;
    }

    /** Prints an error message, and returns the exit status of its code. */
    public int fail(ErrorCode code, @Nullable String message) {
        return fail(code.exitStatus(), message);
    }

    /**
     * Returns {@code status}, unless standard output could not be written: then prints an error and
     * returns a failure status. A pipe closed by its reader is not an error.
     */
    public int checked(int status) {
        IOException failure = out instanceof CheckedOutput checked ? checked.failure : null;
        if (failure == null || PipePreview.readerIsGone(1)) {
            return status;
        }
        return fail(
                ErrorCode.HOST_FAILURE,
                "cannot write to standard output: %s.".formatted(failure.getMessage()));
    }

    /** Records the first write failure, which the printing code may ignore. */
    private static final class CheckedOutput extends OutputStream {
        private final OutputStream target;
        private volatile @Nullable IOException failure;

        CheckedOutput(OutputStream target) {
            this.target = target;
        }

        @Override
        public void write(int b) throws IOException {
            write(new byte[] {(byte) b}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int start, int length) throws IOException {
            try {
                target.write(bytes, start, length);
            } catch (IOException e) {
                if (failure == null) {
                    failure = e;
                }
                throw e;
            }
        }
    }
}
