package io.queztl.api;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The stream of a program in the guest, across migrations of its VM. When the stream ends without a
 * status, this connects again with the count of output that it has received, and repeats the input
 * that the VM has not.
 */
final class ResumingExec implements VmStream {
    private static final Duration RETRY_TIME = Duration.ofSeconds(30);
    private static final int RETRY_MILLIS = 50;

    private final Operation.Exec program;
    private final Opener opener;
    private final BooleanSupplier vmRuns;

    /** Keeps the frames to the VM in order. It is held while a write blocks, unlike the monitor. */
    private final ReentrantLock sending = new ReentrantLock();

    // The reader only.
    private @Nullable String session;
    private long output;
    private long errors;

    // guarded by this
    private VmStream stream;
    private final RetainedInput input = new RetainedInput();
    private long inputSent;
    private boolean inputEnded;
    private boolean endSent;
    private boolean over;

    /** The last size of the terminal, and the streams that were closed: harmless to repeat. */
    private final Map<Integer, ExecFrames.Frame> settings = new TreeMap<>();

    private final Deque<ExecFrames.Frame> unsentSettings = new ArrayDeque<>();

    /** Opens a stream to the VM, wherever it is. */
    @FunctionalInterface
    interface Opener {
        VmStream open(StreamRequest request) throws IOException;
    }

    ResumingExec(Operation.Exec program, Opener opener, BooleanSupplier vmRuns) throws IOException {
        this.program = program;
        this.opener = opener;
        this.vmRuns = vmRuns;
        stream = opener.open(start());
    }

    private StreamRequest start() {
        return new StreamRequest.Exec(program.reportingConsumed());
    }

    private synchronized VmStream current() {
        return stream;
    }

    @Override
    public ExecFrames.@Nullable Frame read() throws IOException {
        boolean last = true;
        try {
            ExecFrames.Frame frame = nextForCaller();
            last =
                    frame == null
                            || frame.kind() == ExecFrames.STATUS
                            || frame.kind() == ExecFrames.FAILURE;
            return frame;
        } finally {
            if (last) {
                finish();
            }
        }
    }

    private ExecFrames.@Nullable Frame nextForCaller() throws IOException {
        while (true) {
            ExecFrames.Frame frame = next();
            if (frame == null) {
                return null;
            }
            switch (frame.kind()) {
                case ExecFrames.OUTPUT -> output += frame.data().length;
                case ExecFrames.ERROR -> errors += frame.data().length;
                case ExecFrames.CONSUMED -> {
                    release(ByteBuffer.wrap(frame.data()).getLong());
                    if (!program.consumed()) {
                        continue;
                    }
                }
                case ExecFrames.SESSION -> {
                    session = new String(frame.data(), StandardCharsets.UTF_8);
                    continue;
                }
                case ExecFrames.NOT_STARTED -> {
                    VmStream again = reopen(start());
                    if (again == null) {
                        return null;
                    }
                    replace(again, 0, false);
                    continue;
                }
                default -> {}
            }
            return frame;
        }
    }

    private ExecFrames.@Nullable Frame next() throws IOException {
        while (true) {
            try {
                ExecFrames.Frame frame = current().read();
                if (frame != null || !resume()) {
                    return frame;
                }
            } catch (IOException e) {
                if (!resume()) {
                    throw e;
                }
            }
        }
    }

    /** Returns false if the stream has ended for another reason than a migration. */
    private boolean resume() throws IOException {
        String known = session;
        session = null;
        VmStream again =
                known == null
                        ? null
                        : reopen(
                                new StreamRequest.ResumeExec(
                                        new Operation.ResumeExec(known, output, errors)));
        if (again == null) {
            return false;
        }
        boolean resumed = false;
        try {
            ExecFrames.Frame first = again.read();
            if (first != null
                    && first.kind() == ExecFrames.RESUMED
                    && first.data().length > Long.BYTES) {
                ByteBuffer position = ByteBuffer.wrap(first.data());
                replace(again, position.getLong(), position.get() != 0);
                session = known;
                resumed = true;
            }
            return resumed;
        } finally {
            if (!resumed) {
                again.close();
            }
        }
    }

    /** Returns null if the VM has ended, or refuses. */
    private @Nullable VmStream reopen(StreamRequest request) throws IOException {
        long end = System.nanoTime() + RETRY_TIME.toNanos();
        try {
            while (!isOver()) {
                try {
                    return opener.open(request);
                } catch (CommandException e) {
                    boolean inTransit =
                            e.code() == ErrorCode.NOT_FOUND || e.code() == ErrorCode.UNAVAILABLE;
                    // A second attempt to start a program could run it twice.
                    if (!inTransit
                            || request instanceof StreamRequest.Exec
                            || System.nanoTime() - end > 0
                            || !vmRuns.getAsBoolean()) {
                        return null;
                    }
                }
                Thread.sleep(RETRY_MILLIS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return null;
    }

    private void replace(VmStream again, long received, boolean ended) throws IOException {
        VmStream old = again;
        try {
            synchronized (this) {
                if (over || !input.has(received)) {
                    throw new IOException(
                            "the command's input cannot be continued after the migration");
                }
                old = stream;
                stream = again;
                inputSent = received;
                endSent = ended;
                unsentSettings.clear();
                unsentSettings.addAll(settings.values());
                notifyAll();
            }
        } finally {
            old.close();
        }
        // Not on the reader's thread: the program may read its input only after its output is read.
        Thread.ofPlatform().daemon().name("queztl-exec-input").start(this::flush);
    }

    private synchronized void release(long consumed) {
        input.release(consumed);
    }

    @Override
    public void write(int kind, byte[] bytes, int length) throws IOException {
        synchronized (this) {
            if (kind != ExecFrames.INPUT) {
                ExecFrames.Frame frame = new ExecFrames.Frame(kind, Arrays.copyOf(bytes, length));
                settings.put(
                        kind == ExecFrames.READER_GONE && length > 0 ? -bytes[0] : kind, frame);
                unsentSettings.add(frame);
            } else if (length == 0) {
                inputEnded = true;
            } else {
                input.append(bytes, length);
            }
        }
        VmStream broken = flush();
        // Only input waits for the outcome: it must not pile up, and the reader itself writes the
        // rest.
        if (broken != null && kind == ExecFrames.INPUT && length > 0) {
            awaitReplacement(broken);
        }
    }

    /** Sends what the VM lacks. Returns the stream if it has failed, and otherwise null. */
    private @Nullable VmStream flush() {
        sending.lock();
        try {
            while (true) {
                VmStream target;
                ExecFrames.Frame frame;
                synchronized (this) {
                    target = stream;
                    frame = takeUnsent();
                }
                if (frame == null) {
                    return null;
                }
                try {
                    target.write(frame.kind(), frame.data(), frame.data().length);
                } catch (IOException e) {
                    return target;
                }
            }
        } finally {
            sending.unlock();
        }
    }

    private ExecFrames.@Nullable Frame takeUnsent() {
        if (!unsentSettings.isEmpty()) {
            return unsentSettings.removeFirst();
        }
        byte[] bytes = input.from(inputSent);
        if (bytes != null) {
            inputSent += bytes.length;
            return new ExecFrames.Frame(ExecFrames.INPUT, bytes);
        }
        if (inputEnded && !endSent) {
            endSent = true;
            return new ExecFrames.Frame(ExecFrames.INPUT, new byte[0]);
        }
        return null;
    }

    @SuppressWarnings("ReferenceEquality") // a replacement is another object
    private synchronized void awaitReplacement(VmStream broken) throws IOException {
        try {
            while (stream == broken && !over) {
                wait();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
        if (over) {
            throw new IOException("the command has ended");
        }
    }

    private synchronized boolean isOver() {
        return over;
    }

    private synchronized void finish() {
        over = true;
        notifyAll();
    }

    @Override
    public void close() throws IOException {
        finish();
        current().close();
    }
}
