package io.queztl.machine.time;

import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** A {@link Clock} over {@link System#nanoTime()} that can be paused. */
public final class VmClock implements Clock {
    private volatile long offset = System.nanoTime();
    private volatile long pausedAt = -1;
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();

    @Override
    public long nanos() {
        long p = pausedAt;
        return p >= 0 ? p : System.nanoTime() - offset;
    }

    @Override
    public long wallNanos() {
        Instant now = Instant.now();
        return now.getEpochSecond() * 1_000_000_000L + now.getNano();
    }

    @Override
    public long behindHost() {
        return pausedAt >= 0 ? UNKNOWN : offset;
    }

    @Override
    public boolean paused() {
        return pausedAt >= 0;
    }

    @Override
    public void onResume(Runnable listener) {
        listeners.add(listener);
    }

    /** Sets the clock to a time and pauses it there until {@link #resume}. */
    public synchronized void standAt(long nanos) {
        pausedAt = nanos;
    }

    /** Stops the time. */
    public synchronized void pause() {
        if (pausedAt < 0) {
            pausedAt = System.nanoTime() - offset;
        }
    }

    /** Resumes the clock from where it was paused. */
    public void resume() {
        synchronized (this) {
            if (pausedAt < 0) {
                return;
            }
            offset = System.nanoTime() - pausedAt;
            pausedAt = -1;
        }
        listeners.forEach(Runnable::run);
    }
}
