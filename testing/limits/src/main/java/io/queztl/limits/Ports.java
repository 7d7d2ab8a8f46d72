package io.queztl.limits;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Ports for programs that cannot choose one themselves. They lie below Linux's ephemeral range, so
 * the kernel gives them to no other socket, and a lock on one byte of a file keeps each from other
 * test JVMs until this one exits.
 */
public final class Ports {
    private static final int FIRST = 20_000;

    /** Kubernetes' node ports begin here. */
    private static final int END = 30_000;

    private static @Nullable FileChannel locks;
    private static int next = FIRST;

    private Ports() {}

    /**
     * Returns a port that is free for TCP and UDP on all addresses, and that no other test gets.
     */
    public static synchronized int reserve() {
        try {
            if (locks == null) {
                Path file = Path.of("/tmp", "test-ports-" + System.getProperty("user.name"));
                locks = FileChannel.open(file, CREATE, WRITE);
            }
            while (next < END) {
                int port = next++;
                if (locks.tryLock(port, 1, false) != null && isFree(port)) {
                    return port;
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        throw new IllegalStateException("no port from %d to %d is free".formatted(FIRST, END - 1));
    }

    private static boolean isFree(int port) throws IOException {
        try (ServerSocket tcp = new ServerSocket();
                DatagramSocket _ = new DatagramSocket(port)) {
            // Skips a port on which an earlier run has left connections in TIME_WAIT.
            tcp.setReuseAddress(false);
            tcp.bind(new InetSocketAddress(port));
            return true;
        } catch (BindException e) {
            return false;
        }
    }
}
