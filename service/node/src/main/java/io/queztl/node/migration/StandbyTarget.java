package io.queztl.node.migration;

import io.queztl.base.DebugLog;
import io.queztl.base.files.Home;
import io.queztl.base.process.QueztlProgram;
import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A runner that is started before the migration that it will receive. It saves that migration the
 * start of a JVM and its warm-up. It exits when its input is closed, so it never outlives this
 * process. Thread-safe.
 */
final class StandbyTarget implements AutoCloseable {
    /** An unused runner takes about 150 MB. */
    private static final Duration LIFE = Duration.ofMinutes(10);

    private final Home home;

    // guarded by this
    private @Nullable Process process;
    private long expires;
    private boolean closed;

    StandbyTarget(Home home) {
        this.home = home;
    }

    /** Starts a runner unless one is waiting, and keeps it for some minutes. */
    synchronized void prepare() {
        expires = System.nanoTime() + LIFE.toNanos();
        if (closed || process != null && process.isAlive()) {
            return;
        }
        try {
            Process started =
                    QueztlProgram.standbyRunner(home)
                            .directory(new File("/"))
                            .redirectError(ProcessBuilder.Redirect.DISCARD)
                            .start();
            process = started;
            Thread.startVirtualThread(() -> expire(started));
        } catch (IOException e) {
            // The migration starts a runner of its own, and reports why that fails.
            DebugLog.ended(StandbyTarget.class, "the start of a standby runner", e);
        }
    }

    /** Returns the waiting runner, which then belongs to the caller; null if there is none. */
    synchronized @Nullable Process take() {
        Process taken = process;
        process = null;
        notifyAll();
        return taken != null && taken.isAlive() ? taken : null;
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
        if (take() instanceof Process unused) {
            unused.destroyForcibly();
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        end();
    }
}
