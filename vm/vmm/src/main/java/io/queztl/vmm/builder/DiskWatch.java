package io.queztl.vmm.builder;

import io.queztl.images.disk.ImageWatcher;
import io.queztl.images.disk.NoRoomException;
import java.io.IOException;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Handles host errors on a VM's disks. A write that runs out of space waits, and the VM is paused
 * until it completes; any other error is passed to the guest and reported to the owner. A request
 * that Ceph does not answer waits likewise, and a disk whose lock was broken ends the VM.
 *
 * <pre>
 *   running ──a write finds no space──▶ paused ──space, retried each second──▶ running
 *                                         └──── timeout expires ──▶ ended (Outcome.NoRoom)
 * </pre>
 *
 * <p>A dedicated thread pauses and resumes the VM, because the writer may be a vCPU. Any thread may
 * call any method; the listener is called with no lock held.
 */
public final class DiskWatch implements ImageWatcher {
    /** Patience without end. */
    public static final long FOR_EVER = Long.MAX_VALUE;

    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** How long a stalled request waits where others fail at once. */
    private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(300);

    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** Receives the events to report to the user. */
    public interface Listener {
        /** The VM is paused because a disk is out of space. */
        void standing(NoRoomException reason);

        /** The reason for the pause has gone, and the VM resumes. */
        void goingOn(NoRoomException reason);

        /**
         * Reports an error on an image.
         *
         * @param message the start of an error message that names the image
         * @param more how many other errors were suppressed so that they do not fill the screen
         */
        void failed(String message, long more);

        /** A disk's image was deleted or replaced; the message has no final full stop. */
        void deleted(String message);
    }

    /** What a {@link VirtualMachine} does for this. */
    interface Machine {
        /** Pauses the VM; returns once it is paused. */
        void stand();

        /** Resumes the VM, unless it is also paused for another reason. */
        void goOn();

        /** Ends it. */
        void end(Outcome outcome);
    }

    private static final Listener NOBODY =
            new Listener() {
                @Override
                public void standing(NoRoomException reason) {}

                @Override
                public void goingOn(NoRoomException reason) {}

                @Override
                public void failed(String message, long more) {}

                @Override
                public void deleted(String message) {}
            };

    private final Object lock = new Object();
    private volatile Listener listener = NOBODY;
    // guarded by lock
    private final Set<Thread> waiting = new HashSet<>();
    private @Nullable Machine machine;
    private @Nullable NoRoomException reason;
    private long patience = FOR_EVER;
    private long since;
    private int round;
    private boolean tended;
    private boolean over;
    private long lastFailure;
    private long untold = -1;

    DiskWatch() {}

    void machine(Machine m) {
        synchronized (lock) {
            machine = m;
        }
    }

    /** Sets the listener. */
    public void listener(Listener l) {
        listener = l;
    }

    /**
     * Sets how long a write may wait before the VM ends.
     *
     * @param seconds 0 to fail the write immediately, so that the guest receives an error
     */
    public void patience(long seconds) {
        synchronized (lock) {
            patience = seconds == FOR_EVER ? FOR_EVER : TimeUnit.SECONDS.toNanos(seconds);
        }
    }

    /** Returns why the VM is paused, or null if no write is waiting for space. */
    public @Nullable NoRoomException reason() {
        synchronized (lock) {
            return waiting.isEmpty() ? null : reason;
        }
    }

    /**
     * Retries the waiting writes now.
     *
     * @param millis how long to wait for them to succeed
     * @return why the VM is still paused, or null if it is not
     */
    public @Nullable NoRoomException retry(long millis) throws InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        synchronized (lock) {
            round++;
            lock.notifyAll();
            long left = deadline - System.nanoTime();
            while (tended && !over && left > 0) {
                TimeUnit.NANOSECONDS.timedWait(lock, left);
                left = deadline - System.nanoTime();
            }
            return waiting.isEmpty() ? null : reason;
        }
    }

    /** The VM has ended: nothing waits any more. */
    void end() {
        synchronized (lock) {
            over = true;
            lock.notifyAll();
        }
    }

    @Override
    public boolean awaitRoom(NoRoomException e) {
        Machine toEnd;
        synchronized (lock) {
            if (over || patience == 0 && !e.isStalled() || machine == null) {
                return false;
            }
            long now = System.nanoTime();
            if (waiting.isEmpty()) {
                since = now;
            }
            boolean first = waiting.add(Thread.currentThread());
            reason = e;
            if (first && !tended) {
                tended = true;
                Thread.ofPlatform().daemon().name("queztl-disk-room").start(this::tend);
            }
            if (now - since < (patience == 0 ? STALL_NANOS : patience)) {
                return awaitRound(now + RETRY_NANOS);
            }
            toEnd = machine;
            // The others that wait say nothing of the guest's errors any more.
            over = true;
            lock.notifyAll();
        }
        toEnd.end(outcome(e));
        return false;
    }

    /** Returns the outcome of a VM that ends while a request waits. */
    static Outcome outcome(NoRoomException waiting) {
        String reason = String.valueOf(waiting.getMessage());
        return waiting.isStalled() ? new Outcome.DiskLost(reason) : new Outcome.NoRoom(reason);
    }

    @Override
    public void lost(String message) {
        Machine toEnd;
        synchronized (lock) {
            toEnd = machine;
            over = true;
            lock.notifyAll();
        }
        if (toEnd != null) {
            toEnd.end(new Outcome.DiskLost(message));
        }
    }

    /** Waits until the deadline or until a retry is requested; false if the VM has ended. */
    private boolean awaitRound(long deadline) {
        int now = round;
        long left = deadline - System.nanoTime();
        while (!over && round == now && left > 0) {
            try {
                TimeUnit.NANOSECONDS.timedWait(lock, left);
            } catch (InterruptedException interrupted) {
                Thread.currentThread().interrupt();
                return false;
            }
            left = deadline - System.nanoTime();
        }
        return !over;
    }

    @Override
    public void roomAwaited() {
        synchronized (lock) {
            waiting.remove(Thread.currentThread());
            lock.notifyAll();
        }
    }

    /** Keeps the VM paused as long as a write is waiting. */
    private void tend() {
        for (; ; ) {
            Machine m;
            NoRoomException why;
            synchronized (lock) {
                m = machine;
                why = reason;
                if (over || waiting.isEmpty() || m == null || why == null) {
                    tended = false;
                    lock.notifyAll();
                    return;
                }
            }
            m.stand();
            listener.standing(why);
            synchronized (lock) {
                while (!over && !waiting.isEmpty()) {
                    try {
                        lock.wait();
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                        return;
                    }
                }
                if (over) {
                    return;
                }
            }
            listener.goingOn(why);
            m.goOn();
        }
    }

    @Override
    public void failed(IOException e) {
        long more;
        synchronized (lock) {
            long now = System.nanoTime();
            if (over) {
                return;
            }
            if (untold >= 0 && now - lastFailure < QUIET_NANOS) {
                untold++;
                return;
            }
            more = Math.max(0, untold);
            untold = 0;
            lastFailure = now;
        }
        listener.failed(String.valueOf(e.getMessage()), more);
    }

    @Override
    public void deleted(String message) {
        listener.deleted(message);
    }
}
