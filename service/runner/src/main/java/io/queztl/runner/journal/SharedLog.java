package io.queztl.runner.journal;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.images.disk.DiskChange;
import io.queztl.images.disk.DiskMirror;
import io.queztl.store.journal.WriteLog;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;

/** The {@link WriteLog} between the threads of the disks and those of the senders. */
final class SharedLog implements DiskMirror {
    /** How far a holder may lag before it has to catch up by a checkpoint. */
    private static final long CAPACITY = 32 << 20;

    /** How far the guest may be ahead of its best holder; also the most between two syncs. */
    private static final long WINDOW = 8 << 20;

    private static final long BATCH = 256 << 10;

    /** How often a holder is asked: while it is current, and while it lacks a checkpoint. */
    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long CATCH_UP_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /**
     * How long the target of a migration keeps all changes for holders that have yet to connect.
     */
    private static final long ARRIVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final long POLL_MILLIS = 100;

    private final BooleanSupplier ended;
    private final Lock lock = new ReentrantLock();

    /** For the senders, and for the disks. */
    private final Condition work = lock.newCondition();

    private final Condition progress = lock.newCondition();

    // guarded by lock
    private final WriteLog log;
    private long expectedUntil = System.nanoTime();

    /**
     * What a sender does next.
     *
     * @param after the number before the first change
     */
    record Batch(long after, List<DiskChange> changes, boolean sync) {}

    SharedLog(boolean alone, BooleanSupplier ended) {
        this.ended = ended;
        log = new WriteLog(UUID.randomUUID().toString(), CAPACITY, alone);
    }

    /** Reads the log. */
    <T> T query(Function<WriteLog, T> question) {
        lock.lock();
        try {
            return question.apply(log);
        } finally {
            lock.unlock();
        }
    }

    /** Changes the log, and wakes all that wait. */
    void update(Consumer<WriteLog> change) {
        lock.lock();
        try {
            change.accept(log);
            work.signalAll();
            progress.signalAll();
        } finally {
            lock.unlock();
        }
    }

    void resume(Position source) {
        update(open -> {
            open.resume(source);
            expectedUntil = System.nanoTime() + ARRIVAL_NANOS;
        });
    }

    @Override
    public void diskAdded() {
        update(open -> open.restart(UUID.randomUUID().toString()));
    }

    @Override
    public void append(DiskChange change) {
        lock.lock();
        try {
            log.append(change);
            if (backlog() >= BATCH) {
                work.signalAll();
            }
            // A sender that makes no progress is disconnected, which ends this wait.
            boolean _ = await(() -> backlog() <= WINDOW);
        } finally {
            lock.unlock();
        }
    }

    private long backlog() {
        return log.backlog(expectedUntil - System.nanoTime() > 0);
    }

    /** Returns false if the machine has ended first. The caller holds the lock. */
    private boolean await(BooleanSupplier condition) {
        try {
            while (!condition.getAsBoolean()) {
                if (ended.getAsBoolean()) {
                    return false;
                }
                boolean _ = progress.await(POLL_MILLIS, TimeUnit.MILLISECONDS);
            }
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    @Override
    public long beginSync() {
        lock.lock();
        try {
            work.signalAll();
            return log.request();
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void awaitSync(long number) throws IOException {
        lock.lock();
        try {
            if (!await(() -> log.acknowledge(number))) {
                throw new IOException("the VM has ended before another node had its writes");
            }
        } finally {
            lock.unlock();
        }
    }

    WriteLog.Cursor connect(String node) throws IOException {
        lock.lock();
        try {
            return log.connect(node);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Waits until there is something to send.
     *
     * @param answered when the holder has last answered, by {@link System#nanoTime}
     */
    Batch next(WriteLog.Cursor cursor, long answered) throws IOException {
        lock.lock();
        try {
            long due = answered + (cursor.isCurrent() ? IDLE_NANOS : CATCH_UP_NANOS);
            while (!cursor.owesSync() && cursor.unsent() < BATCH && due - System.nanoTime() > 0) {
                long _ = work.awaitNanos(due - System.nanoTime());
            }
            long after = cursor.sent();
            List<DiskChange> changes = cursor.take(BATCH);
            progress.signalAll();
            boolean wanted = cursor.owesSync() || due - System.nanoTime() <= 0;
            return new Batch(
                    after, changes, wanted && cursor.unsent() == 0 || cursor.unsynced() >= WINDOW);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        } finally {
            lock.unlock();
        }
    }

    void synced(WriteLog.Cursor cursor, long reach) throws IOException {
        lock.lock();
        try {
            cursor.synced(reach);
            progress.signalAll();
        } finally {
            lock.unlock();
        }
    }
}
