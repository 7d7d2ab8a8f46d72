package io.queztl.devices.net.user;

import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.channels.SelectableChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongUnaryOperator;

/**
 * The thread that waits for the host's sockets and for time, and the lock of everything it serves.
 *
 * <p>Other threads work with sockets too, with the lock held; what they change in a selection is
 * seen by the thread at once, because it is woken if it sleeps.
 */
public final class HostLoop {
    /** A deadline that does not come. */
    static final long NEVER = Long.MAX_VALUE;

    private static final long NANOS_PER_MILLI = 1_000_000;
    private static final long JOIN_MILLIS = 2_000;

    /** The longest sleep after a socket was ready; see {@link #wakeSoon}. */
    private static final long NAP_MILLIS = 2;

    /** What a socket belongs to; the attachment of its key. */
    public interface Handler {
        /** The socket is ready for some of what it waits for. With the lock held. */
        void ready(SelectionKey key);
    }

    /** A handler whose socket the thread continues to serve after {@link #close}. */
    interface Lingering extends Handler {}

    /** What is done with the lock held, whenever the thread wakes. */
    public interface Work {
        /** Does what the time has come for, and sends what is to be sent. */
        void run(long now);
    }

    /** Guards all that the thread serves. */
    public final ReentrantLock lock = new ReentrantLock();

    private final Selector selector;
    private volatile long start = System.nanoTime();
    private final Thread thread;
    private final CountDownLatch released = new CountDownLatch(1);
    private volatile boolean sleeping;
    private volatile boolean again;
    private volatile boolean closed;
    private long deadline = NEVER; // guarded by lock
    private Work work; // guarded by lock
    private boolean served; // guarded by lock
    private boolean naps; // guarded by lock
    private long faults;

    /** Creates the loop, whose thread has yet to {@link #start}. */
    public HostLoop(Work work) throws IOException {
        this.work = work;
        selector = Selector.open();
        thread = Thread.ofPlatform().daemon().name("queztl-net").unstarted(this::loop);
    }

    /** Starts the thread. */
    public void start() {
        thread.start();
    }

    /** Nanoseconds since the loop was made. */
    long now() {
        return System.nanoTime() - start;
    }

    /** Moves the clock forward, for tests. */
    void skip(long nanos) {
        lock.lock();
        try {
            start = start - nanos;
            work.run(now());
        } finally {
            lock.unlock();
        }
        wake();
    }

    /** Has {@link Work} run at this time at the latest. */
    public void wakeAt(long time) {
        if (time < deadline) {
            deadline = time;
            wake();
        }
    }

    /** Clears the deadline set by {@link #wakeAt}. */
    public void clearDeadline() {
        deadline = NEVER;
    }

    /** The time of the next deadline. */
    long deadline() {
        return deadline;
    }

    /** Waits for a socket, which is made non-blocking. */
    public SelectionKey register(SelectableChannel channel, int operations, Handler handler)
            throws IOException {
        channel.configureBlocking(false);
        SelectionKey key = channel.register(selector, operations, handler);
        wake();
        return key;
    }

    /** Changes what is waited for. */
    public void interest(SelectionKey key, int operations) {
        if (key.isValid() && key.interestOps() != operations) {
            key.interestOps(operations);
            wake();
        }
    }

    /** Closes a socket, whose file the selection must let go too. */
    public void close(SelectableChannel channel) {
        try {
            channel.close();
        } catch (IOException e) {
            // It is gone either way.
        }
        wake();
    }

    /**
     * Wakes the loop's thread to recheck everything. Any thread may call, even without the lock.
     */
    void wake() {
        if (Thread.currentThread() == thread) {
            return;
        }
        again = true;
        if (sleeping) {
            selector.wakeup();
        }
    }

    /**
     * Has {@link Work} run within two milliseconds; with the lock held. That wakes no thread while
     * requests and answers take turns, since the thread sleeps no longer after a socket was ready.
     */
    void wakeSoon() {
        if (!naps) {
            wake();
        }
    }

    private void loop() {
        try (selector) {
            while (!closed) {
                once();
            }
            closeChannels();
            selector.selectNow(); // which closes the descriptors
            released.countDown();
            while (lingers()) {
                once();
            }
        } catch (IOException e) {
            Log.error(HostLoop.class, "the user-mode network has stopped; restart the VM.", e);
        } finally {
            released.countDown();
        }
    }

    /** After {@link #close}, only lingering sockets have deadlines. */
    private boolean lingers() {
        lock.lock();
        try {
            return deadline != NEVER;
        } finally {
            lock.unlock();
        }
    }

    private void closeChannels() {
        for (SelectionKey key : selector.keys()) {
            try {
                if (!(key.attachment() instanceof Lingering)) {
                    key.channel().close();
                }
            } catch (IOException e) {
                // It is gone either way.
            }
        }
    }

    private void once() throws IOException {
        long millis = work();
        sleeping = true;
        if (again || closed && millis == 0 || millis < 0) {
            again = false;
            selector.selectNow();
        } else {
            selector.select(millis);
        }
        sleeping = false;
        for (SelectionKey key : selector.selectedKeys()) {
            lock.lock();
            try {
                if (key.isValid() && key.attachment() instanceof Handler handler) {
                    served = true;
                    handler.ready(key);
                }
            } catch (RuntimeException e) {
                fault(e);
            } finally {
                lock.unlock();
            }
        }
        selector.selectedKeys().clear();
    }

    /** Returns for how long to sleep: 0 for ever, negative not at all. */
    private long work() {
        lock.lock();
        try {
            naps = served && !closed;
            served = false;
            work.run(now());
            if (deadline == NEVER) {
                return naps ? NAP_MILLIS : 0;
            }
            long nanos = deadline - now();
            long millis = nanos <= 0 ? -1 : nanos / NANOS_PER_MILLI + 1;
            return naps ? Math.min(millis, NAP_MILLIS) : millis;
        } catch (RuntimeException e) {
            fault(e);
            return 1;
        } finally {
            lock.unlock();
        }
    }

    /** Handles an internal error: the packet or event is lost, and the network keeps running. */
    void fault(RuntimeException e) {
        if (faults++ == 0) {
            Log.error(HostLoop.class, "a bug in the user-mode network; please report it.", e);
        }
    }

    long faults() {
        return faults;
    }

    /** Frees what a loop that was never started has. */
    void abandon() {
        closeChannels();
        try {
            selector.close();
        } catch (IOException e) {
            Log.debug(HostLoop.class, "closing a selector", e);
        }
    }

    /**
     * Closes all sockets but the {@link Lingering} ones, and waits for that unless called on the
     * thread. Without the lock.
     *
     * @param lingering replaces the {@link Work}, and returns when to call it again; the thread
     *     ends when that is {@link #NEVER}
     */
    public void close(LongUnaryOperator lingering) {
        lock.lock();
        try {
            work = now -> deadline = lingering.applyAsLong(now);
            work.run(now());
        } finally {
            lock.unlock();
        }
        closed = true;
        if (thread.getState() == Thread.State.NEW) {
            abandon();
            return;
        }
        selector.wakeup();
        if (thread == Thread.currentThread()) {
            return;
        }
        try {
            boolean _ = released.await(JOIN_MILLIS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
