package io.queztl.bench;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/**
 * Sends a UDP datagram to a guest every millisecond, and measures the longest time between replies.
 */
final class EchoClient implements AutoCloseable {
    private static final long INTERVAL_NANOS = 1_000_000;

    private final DatagramSocket socket = new DatagramSocket(0, InetAddress.getLoopbackAddress());
    private volatile List<Integer> ports = List.of();

    // guarded by this
    private long lastReply;
    private long longestPause;
    private long replies;

    EchoClient() throws IOException {
        Thread.ofPlatform().daemon().start(this::send);
        Thread.ofPlatform().daemon().start(this::receive);
    }

    /** Returns a UDP port of loopback that is free now. */
    static int freePort() throws IOException {
        try (DatagramSocket probe = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
            return probe.getLocalPort();
        }
    }

    /** Sets the loopback ports that receive each datagram. */
    void sendTo(List<Integer> others) {
        ports = List.copyOf(others);
    }

    private void send() {
        try {
            while (!socket.isClosed()) {
                for (int port : ports) {
                    socket.send(
                            new DatagramPacket(
                                    new byte[8], 8, InetAddress.getLoopbackAddress(), port));
                }
                LockSupport.parkNanos(INTERVAL_NANOS);
            }
        } catch (IOException e) {
            close(); // awaitReplies reports it
        }
    }

    private void receive() {
        try {
            while (true) {
                socket.receive(new DatagramPacket(new byte[8], 8));
                replied(System.nanoTime());
            }
        } catch (IOException e) {
            close();
        }
    }

    private synchronized void replied(long now) {
        if (replies++ > 0) {
            longestPause = Math.max(longestPause, now - lastReply);
        }
        lastReply = now;
    }

    /** Waits for further replies. */
    void awaitReplies(int count, Duration limit) throws IOException, InterruptedException {
        long wanted = replies() + count;
        long end = System.nanoTime() + limit.toNanos();
        while (replies() < wanted) {
            if (socket.isClosed() || System.nanoTime() - end > 0) {
                throw new IOException("the guest does not reply on the UDP ports " + ports);
            }
            Thread.sleep(50);
        }
    }

    private synchronized long replies() {
        return replies;
    }

    /** Returns the longest pause since the last call, in milliseconds. */
    synchronized double takeLongestPause() {
        double millis = longestPause / 1e6;
        longestPause = 0;
        return millis;
    }

    @Override
    public void close() {
        socket.close();
    }
}
