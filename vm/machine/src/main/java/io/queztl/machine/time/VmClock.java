package io.queztl.machine.time;

import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongUnaryOperator;

/** A {@link Clock} over {@link System#nanoTime()} that can be paused, slowed and advanced. */
public final class VmClock implements Clock {
    private volatile long offset;
    private volatile long pausedAt = -1;
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();

    private final List<LongUnaryOperator> pauseListeners = new CopyOnWriteArrayList<>();
    private final double slowdown;

    /** Whether other nodes advance it, so that nothing may compute it from the host's clock. */
    private volatile boolean follows;

    /** Creates a clock that runs at the host's rate. */
    public VmClock() {
        this(1);
    }

    /** Creates a clock for which one second takes {@code slowdown} seconds of the host. */
    public VmClock(double slowdown) {
        this.slowdown = slowdown;
        offset = host();
    }

    private long host() {
        long now = System.nanoTime();
        return slowdown == 1 ? now : (long) (now / slowdown);
    }

    @Override
    public long nanos() {
        long p = pausedAt;
        return p >= 0 ? p : host() - offset;
    }

    @Override
    public long hostNanos(long span) {
        return slowdown == 1 ? span : (long) Math.ceil(span * slowdown);
    }

    /** Allows {@link #advanceTo}; before any vCPU runs. */
    public void followOthers() {
        follows = true;
    }

    /** Sets the clock forward if it shows less than a time that another node has seen. */
    public void advanceTo(long seen) {
        if (nanos() >= seen) {
            return;
        }
        synchronized (this) {
            if (pausedAt >= 0) {
                pausedAt = Math.max(pausedAt, seen);
            } else {
                offset = Math.min(offset, host() - seen);
            }
        }
    }

    @Override
    public long wallNanos() {
        Instant now = Instant.now();
        return now.getEpochSecond() * 1_000_000_000L + now.getNano();
    }

    @Override
    public long behindHost() {
        return pausedAt >= 0 || slowdown != 1 || follows ? UNKNOWN : offset;
    }

    @Override
    public boolean paused() {
        return pausedAt >= 0;
    }

    @Override
    public void onResume(Runnable listener) {
        listeners.add(listener);
    }

    @Override
    public void onPause(LongUnaryOperator listener) {
        pauseListeners.add(listener);
    }

    /** Sets the clock to a time and pauses it there until {@link #resume}. */
    public synchronized void standAt(long nanos) {
        pausedAt = nanos;
    }

    /** Stops the time. */
    public synchronized void pause() {
        if (pausedAt < 0) {
            pausedAt = host() - offset;
            for (LongUnaryOperator listener : pauseListeners) {
                pausedAt = listener.applyAsLong(pausedAt);
            }
        }
    }

    /** Resumes the clock from where it was paused. */
    public void resume() {
        synchronized (this) {
            if (pausedAt < 0) {
                return;
            }
            offset = host() - pausedAt;
            pausedAt = -1;
        }
        listeners.forEach(Runnable::run);
    }
}
