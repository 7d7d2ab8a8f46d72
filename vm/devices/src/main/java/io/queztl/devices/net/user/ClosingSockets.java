package io.queztl.devices.net.user;

import io.queztl.linux.InetSocket;
import io.queztl.linux.Log;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The {@link ClosingSocket}s of a network or a relay, which its thread continues to serve after
 * that has closed. A process waits for them before it ends. Instances are guarded by the stack's
 * lock.
 */
public final class ClosingSockets {
    /** How long a peer has to take the last bytes of a connection. */
    public static final Duration LIMIT = Duration.ofMinutes(10);

    private static final long FIRST_PAUSE_NANOS = 1_000_000;
    private static final long LONGEST_PAUSE_NANOS = 1_000_000_000;

    /** A check takes longer with more descriptors, and gets at most this part of the time. */
    private static final int CHECK_SHARE = 10;

    private static final long AWAIT_STEP_MILLIS = 10;

    /** Those of closed networks that are not empty yet. */
    private static final Set<ClosingSockets> LINGERING = ConcurrentHashMap.newKeySet();

    private final HostLoop loop;
    private final List<ClosingSocket> all = new ArrayList<>();
    private @Nullable ByteBuffer scratch;
    private @Nullable Map<InetSocket.Ends, InetSocket> connected;
    private long pause;
    private long earliestCheck;
    private long nextCheck = HostLoop.NEVER;
    private volatile boolean needsProcess;

    /** Creates an empty set, whose {@link #expire} the loop's work must call. */
    public ClosingSockets(HostLoop loop) {
        this.loop = loop;
    }

    /**
     * Waits until the host's kernel can deliver the rest of what closed networks have acknowledged.
     * It does, unless a peer sends more data or stalls for minutes.
     *
     * @return false if the time has passed
     */
    public static boolean awaitHandedOver(Duration limit) throws InterruptedException {
        return await(limit, each -> each.needsProcess);
    }

    /** Waits until the peers have all that closed networks have acknowledged, or for the limit. */
    public static void awaitDelivered() throws InterruptedException {
        boolean _ = await(LIMIT, _ -> true);
    }

    private static boolean await(Duration limit, Predicate<ClosingSockets> pending)
            throws InterruptedException {
        long start = System.nanoTime();
        while (!LINGERING.isEmpty() && LINGERING.stream().anyMatch(pending)) {
            if (System.nanoTime() - start > limit.toNanos()) {
                return false;
            }
            TimeUnit.MILLISECONDS.sleep(AWAIT_STEP_MILLIS);
        }
        return true;
    }

    /** How many sockets are still open. */
    public int size() {
        return all.size();
    }

    /**
     * Takes a connection's socket over.
     *
     * @param rest what the socket has not taken yet
     * @param orderly whether the peer then sees the end of the data, and no reset
     */
    public void add(SelectionKey key, StreamBuffer rest, boolean orderly) {
        if (scratch == null) {
            scratch = ByteBuffer.allocateDirect(ChunkPool.CHUNK);
        }
        ClosingSocket socket =
                new ClosingSocket(loop, key, rest, scratch, orderly, loop.now() + LIMIT.toNanos());
        socket.start();
        if (!socket.isClosed()) {
            all.add(socket);
            needsProcess |= socket.needsProcess();
            pause = FIRST_PAUSE_NANOS;
            nextCheck = earliestCheck;
            loop.wakeAt(nextCheck);
        }
    }

    /** The network has closed. */
    public void linger() {
        if (!all.isEmpty()) {
            LINGERING.add(this);
        }
    }

    /** Closes those that are done or out of time; returns when to do that again. */
    public long expire(long now) {
        if (now < nextCheck) {
            return nextCheck;
        }
        long start = loop.now();
        int lost = 0;
        for (ClosingSocket socket : all) {
            socket.check(this::connected);
            if (socket.deadline <= now) {
                lost += socket.needsProcess() ? 1 : 0;
                socket.close();
            }
        }
        connected = null;
        all.removeIf(ClosingSocket::isClosed);
        needsProcess = all.stream().anyMatch(ClosingSocket::needsProcess);
        if (lost > 0) {
            Log.warn(
                    ClosingSockets.class,
                    "%d TCP connections are reset, because their peers have not read the guest's last data within %d minutes."
                            .formatted(lost, LIMIT.toMinutes()));
        }
        earliestCheck = now + Math.min(CHECK_SHARE * (loop.now() - start), LONGEST_PAUSE_NANOS);
        nextCheck = all.isEmpty() ? HostLoop.NEVER : Math.max(earliestCheck, now + pause);
        pause = Math.min(2 * pause, LONGEST_PAUSE_NANOS);
        if (all.isEmpty()) {
            LINGERING.remove(this);
        }
        return nextCheck;
    }

    private Map<InetSocket.Ends, InetSocket> connected() {
        if (connected == null) {
            connected = InetSocket.connectedTcp();
        }
        return connected;
    }
}
