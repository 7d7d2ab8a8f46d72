package io.queztl.runner.agent;

import io.queztl.base.process.InputPump;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;

/**
 * The standard input of the guest's own command. After a reboot, the command of the next boot
 * receives what the previous one has not read, and the end of the input.
 *
 * <p>Positions count the bytes of this process's input. The lock {@link #order} comes before this
 * object's own, which is never held while the guest is waited for.
 */
final class CommandInput implements InputPump.Reader {
    private final AgentSession session;

    /** Held while input is sent, so that repeated bytes precede new ones. */
    private final Object order = new Object();

    private boolean ended; // guarded by order

    // guarded by this
    private final Deque<byte[]> retained = new ArrayDeque<>();
    private long retainedFrom;

    /** The position of the session's first byte; negative if another process has sent that. */
    private long origin;

    CommandInput(AgentSession session) {
        this.session = session;
    }

    @Override
    public void input(byte[] bytes, int length) throws InterruptedException {
        synchronized (order) {
            while (session.isRebooting()) {
                order.wait();
            }
            retain(Arrays.copyOf(bytes, length));
            session.input(bytes, length);
        }
    }

    @Override
    public void endInput() throws InterruptedException {
        synchronized (order) {
            ended = true;
            session.endInput();
        }
    }

    @Override
    public synchronized long consumed() {
        return Math.max(0, origin + session.consumed());
    }

    @Override
    public boolean awaitConsumed(long bytes, long millis) throws InterruptedException {
        return session.awaitConsumed(inSession(bytes), millis);
    }

    /** The session continues one to which another process has sent this many bytes. */
    synchronized void restored(long sent) {
        origin = -sent;
    }

    /** The guest reboots; does not block. */
    synchronized void reboot() {
        origin = Math.max(0, origin + session.reboot());
    }

    /** Sends the unread input to the command of the new boot; blocks while that does not read. */
    void repeat() throws InterruptedException {
        synchronized (order) {
            session.rebooted();
            order.notifyAll();
            for (byte[] bytes : unread()) {
                session.input(bytes, bytes.length);
            }
            if (ended) {
                session.endInput();
            }
        }
    }

    private synchronized long inSession(long position) {
        return position - origin;
    }

    private synchronized void retain(byte[] bytes) {
        dropRead();
        retained.add(bytes);
    }

    private synchronized List<byte[]> unread() {
        dropRead();
        if (retainedFrom < origin) {
            byte[] first = retained.remove();
            retained.addFirst(
                    Arrays.copyOfRange(first, (int) (origin - retainedFrom), first.length));
            retainedFrom = origin;
        }
        return List.copyOf(retained);
    }

    private void dropRead() {
        long read = consumed();
        while (!retained.isEmpty() && retainedFrom + retained.element().length <= read) {
            retainedFrom += retained.remove().length;
        }
    }
}
