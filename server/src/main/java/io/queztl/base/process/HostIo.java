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
 * @param terminal what {@code in} reads from, null if that is no terminal
 * @param standard whether they are those of this process
 * @param errors what a guest's program prints to standard error; usually {@code err}, which also
 *     has what Queztl says
 */
public record HostIo(
        InputStream in,
        OutputStream out,
        PrintStream err,
        @Nullable Terminal terminal,
        boolean standard,
        OutputStream errors) {
    /** Of a terminal that nobody has made larger. */
    public static final Terminal.Size USUAL_SIZE = new Terminal.Size(24, 80);

    /** Nothing to read, and nobody reads. */
    public static final HostIo NONE =
            new HostIo(
                    InputStream.nullInputStream(),
                    OutputStream.nullOutputStream(),
                    new PrintStream(OutputStream.nullOutputStream()),
                    null);

    /** Streams of somebody who calls the command in his own process. */
    public HostIo(InputStream in, OutputStream out, PrintStream err, @Nullable Terminal terminal) {
        this(in, out, err, terminal, false);
    }

    /** Streams with one for all errors. */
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

    /** Those of the process. Its terminal is none while another job has it, as after {@code &}. */
    public static HostIo ofProcess() {
        Terminal terminal = new Terminal(0);
        boolean there = terminal.isTerminal();
        boolean ours = there && terminal.isForeground();
        return new HostIo(
                // To read a terminal from the background stops a process.
                there && !ours
                        ? InputStream.nullInputStream()
                        : new FileInputStream(FileDescriptor.in),
                new CheckedOutput(new FileOutputStream(FileDescriptor.out)),
                new PrintStream(
                        new FileOutputStream(FileDescriptor.err), true, StandardCharsets.UTF_8),
                ours ? terminal : null,
                true);
    }

    /** Whether somebody types into the terminal and reads on it. */
    public boolean onTerminal() {
        return terminal != null && (!standard || new Terminal(1).isTerminal());
    }

    /** The terminal's size, or the usual one if it knows none; null without a terminal. */
    public Terminal.@Nullable Size size() {
        if (terminal == null) {
            return null;
        }
        Terminal.Size size = terminal.size();
        return size.rows() == 0 || size.columns() == 0 ? USUAL_SIZE : size;
    }

    /** The same without a terminal. */
    public HostIo withoutTerminal() {
        return new HostIo(in, out, err, null, standard, errors);
    }

    /** Whether others read and write what the guest's command does, whenever they come. */
    public boolean attached() {
        return in instanceof AttachedInput;
    }

    /** What a program of a guest reads. */
    public InputSource input() {
        return standard && in instanceof FileInputStream
                ? InputSource.ofProcess()
                : InputSource.of(in);
    }

    /**
     * Says why something has failed, in a line of its own.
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
     * The status of a command that has ended with {@code status}: another one, and a sentence, if
     * what it has printed could not be written. That nobody reads any more is no error.
     */
    public int checked(int status) {
        IOException failure = out instanceof CheckedOutput checked ? checked.failure : null;
        if (failure == null || PipePreview.readerIsGone(1)) {
            return status;
        }
        return fail(
                ErrorCode.HOST_FAILURE,
                "standard output could not be written: %s.".formatted(failure.getMessage()));
    }

    /** Remembers the first failure, which who prints may not look at. */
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
