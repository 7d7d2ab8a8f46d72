package io.queztl.node.process;

import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.base.process.IdleCpu;
import io.queztl.base.process.QueztlProgram;
import io.queztl.linux.Log;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A runner that is started before its VM is known. It saves a start or a migration the start of a
 * JVM and its warm-up. One for a migration is taken, and one for starts forks. It exits when its
 * input is closed, so it never outlives this process. Thread-safe.
 */
public final class StandbyRunner implements AutoCloseable {
    /** An unused runner takes about 150 MB. */
    private static final Duration LIFE = Duration.ofMinutes(10);

    /** A new one reads the host's settings again, and has another layout of its memory. */
    private static final Duration RENEWAL = Duration.ofHours(1);

    /** A container with few CPUs on a large host may never see one as idle. */
    private static final Duration BUSY_LIMIT = Duration.ofMinutes(1);

    /** More unread examples could fill the pipe, and so block their sender. */
    private static final int MAX_EXAMPLE_BYTES = 32 << 10;

    private final Home home;
    private final QueztlProgram.Standby purpose;

    // guarded by this
    private @Nullable Process process;
    private String program = "";
    private byte[] example = {};
    private final Queue<byte[]> unsent = new ArrayDeque<>();
    private int room;
    private long born;
    private long expires;
    private boolean awaitingIdleCpu;
    private boolean closed;

    /** Starts no process yet. */
    public StandbyRunner(Home home, QueztlProgram.Standby purpose) {
        this.home = home;
        this.purpose = purpose;
    }

    /** Starts a runner unless one is waiting, and keeps it for some minutes. */
    public synchronized void prepare() {
        expires = System.nanoTime() + LIFE.toNanos();
        if (process != null
                && (!process.isAlive() || System.nanoTime() - born > RENEWAL.toNanos())) {
            end();
        }
        try {
            if (process == null && !closed) {
                start();
            }
            if (process instanceof Process running) {
                sendExamples(running.getOutputStream());
            }
        } catch (IOException e) {
            // The next VM gets a runner of its own, whose start reports why that fails.
            Log.warn(
                    StandbyRunner.class,
                    "cannot start a standby runner",
                    e,
                    "the next start or migration is slower; check the host's memory"
                            + " and process limits");
        }
    }

    private void sendExamples(OutputStream commands) throws IOException {
        while (unsent.peek() instanceof byte[] request && request.length < room) {
            room -= request.length + 1;
            commands.write(unsent.remove());
            commands.write('\n');
            commands.flush();
        }
    }

    private synchronized Process start() throws IOException {
        program = FileIdentity.ofProgram();
        Process started =
                QueztlProgram.standbyRunner(home, purpose)
                        .directory(new File("/"))
                        .redirectOutput(
                                purpose == QueztlProgram.Standby.START
                                        ? ProcessBuilder.Redirect.DISCARD
                                        : ProcessBuilder.Redirect.PIPE)
                        // A VM's runner replaces this stream with its own log.
                        .redirectError(
                                Log.isDebug()
                                        ? ProcessBuilder.Redirect.INHERIT
                                        : ProcessBuilder.Redirect.DISCARD)
                        .start();
        process = started;
        born = System.nanoTime();
        room = MAX_EXAMPLE_BYTES;
        if (purpose == QueztlProgram.Standby.START && unsent.isEmpty()) {
            unsent.add(example);
        }
        Thread.startVirtualThread(() -> expire(started));
        return started;
    }

    /**
     * Calls {@link #prepare} when a CPU is idle, after a minute, or for a second request.
     *
     * @param request of a VM that has started, for the runner to rehearse and to cache its guest
     */
    public synchronized void prepareWhenIdle(byte[] request) {
        if (request.length < MAX_EXAMPLE_BYTES) {
            example = request;
            unsent.add(request);
            while (unsent.stream().mapToInt(each -> each.length + 1).sum() > MAX_EXAMPLE_BYTES) {
                unsent.remove();
            }
        }
        if (!awaitingIdleCpu) {
            awaitingIdleCpu = true;
            Thread.startVirtualThread(this::awaitIdleCpu);
        } else if (process == null) {
            prepare(); // Containers that follow each other leave no CPU idle.
        }
    }

    /** Calls {@link #prepare} with an example, unless there has been one. */
    public synchronized void prepareFirst(byte[] request) {
        if (example.length == 0) {
            example = request;
            unsent.add(request);
            prepare();
        }
    }

    private void awaitIdleCpu() {
        boolean _ = IdleCpu.await(BUSY_LIMIT, () -> false);
        synchronized (this) {
            awaitingIdleCpu = false;
            prepare();
        }
    }

    /** Returns the waiting runner, which then belongs to the caller; null if there is none. */
    public synchronized @Nullable Process take() {
        if (process != null && !isCurrent()) {
            end();
        }
        Process taken = release();
        return taken != null && taken.isAlive() ? taken : null;
    }

    /** Returns a fork of the waiting runner; null if there is none. */
    public synchronized @Nullable ForkedRunner fork() {
        if (process == null || !process.isAlive() || !isCurrent()) {
            end();
            return null;
        }
        Process standby = process;
        try {
            ForkedRunner runner = ForkedRunner.of(home, standby, ".standby");
            if (runner.pid() == standby.pid()) {
                Log.debugf(StandbyRunner.class, "the standby runner cannot fork, and runs the VM");
                release();
            } else {
                room = MAX_EXAMPLE_BYTES; // It has read all earlier commands.
            }
            return runner;
        } catch (IOException e) {
            Log.warn(
                    StandbyRunner.class,
                    "the standby runner has failed",
                    e,
                    "this start is slower; if that repeats, set QUEZTL_STANDBY=off");
            end();
            return null;
        }
    }

    /**
     * Starts a runner, has it fork, and ends both.
     *
     * @throws IOException if this host does not allow that
     */
    public static void tryFork(Home home) throws IOException {
        try (StandbyRunner trial = new StandbyRunner(home, QueztlProgram.Standby.START)) {
            trial.expires = System.nanoTime() + LIFE.toNanos();
            Process standby = trial.start();
            ForkedRunner fork = ForkedRunner.of(home, standby, ".fork" + standby.pid());
            ProcessHandle.of(fork.pid()).ifPresent(ProcessHandle::destroyForcibly);
            fork.channel().close();
            if (fork.pid() == standby.pid()) {
                throw new IOException(
                        "it cannot fork, so containers start more slowly; forks need x86-64, glibc and a kernel with CONFIG_CHECKPOINT_RESTORE");
            }
        }
    }

    /** An upgrade replaces the jars from which the runner has yet to load classes. */
    private boolean isCurrent() {
        try {
            return FileIdentity.ofProgram().equals(program);
        } catch (IOException e) {
            return false;
        }
    }

    private @Nullable Process release() {
        Process released = process;
        process = null;
        notifyAll();
        return released;
    }

    private synchronized void expire(Process started) {
        try {
            while (process == started && expires - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, expires - System.nanoTime());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (process == started) {
            end();
        }
    }

    private void end() {
        if (release() instanceof Process unused) {
            unused.destroyForcibly();
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        end();
    }
}
