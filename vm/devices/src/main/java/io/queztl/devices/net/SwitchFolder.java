package io.queztl.devices.net;

import io.queztl.linux.PrivateFolder;
import java.io.IOException;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The folder of one switch: a socket for each port of it. Who joins makes his socket and connects
 * to all others with the folder's lock held, so that between any two ports there is one connection.
 * Sockets that a killed process has left refuse connections and are removed by the next who joins.
 */
final class SwitchFolder {
    private static final String SUFFIX = ".port";
    private static final String LOCK = "lock";
    private static final int BACKLOG = 128;

    private final PrivateFolder folder;

    private SwitchFolder(PrivateFolder folder) {
        this.folder = folder;
    }

    /**
     * A new port.
     *
     * @param socket its own, on which later ones connect
     * @param server listens there
     * @param peers connections to the ports that there are, blocking
     * @param inode of the socket, which another port may replace
     */
    record Port(Path socket, ServerSocketChannel server, List<SocketChannel> peers, Object inode) {
        /** What it is called. */
        String name() {
            return SwitchFolder.name(socket);
        }
    }

    private static String name(Path socket) {
        String file = String.valueOf(socket.getFileName());
        return file.substring(0, file.length() - SUFFIX.length());
    }

    /**
     * The folder, made if need be.
     *
     * @throws IOException if it cannot be made or others may use it
     */
    static SwitchFolder open(Path folder) throws IOException {
        Path parent = folder.getParent();
        if (parent != null) {
            try {
                PrivateFolder.open(parent, LOCK);
            } catch (IOException e) {
                throw new IOException("%s: %s".formatted(parent, e.getMessage()), e);
            }
        }
        return new SwitchFolder(PrivateFolder.open(folder, LOCK));
    }

    /** What a new port is called. */
    @FunctionalInterface
    interface Naming {
        /**
         * Chooses an unused name.
         *
         * @param taken tests whether a name is in use
         */
        String choose(Predicate<String> taken) throws IOException;
    }

    /**
     * Adds a port.
     *
     * @throws IOException if that fails, or there are {@code most} ports already
     */
    Port join(int most, Naming naming) throws IOException {
        return folder.locked(() -> {
            Collection<SocketChannel> peers = connectToAll(most).values();
            try {
                Path socket = socket(naming.choose(name -> isThere(socket(name))));
                ServerSocketChannel server = PrivateFolder.listen(socket, BACKLOG);
                return new Port(socket, server, List.copyOf(peers), inode(socket));
            } catch (IOException | IllegalArgumentException e) {
                close(peers);
                throw e;
            }
        });
    }

    /**
     * Connects to all ports.
     *
     * @param most that there may be
     * @return connections that do not block, by the names of the ports
     */
    Map<String, SocketChannel> connect(int most) throws IOException {
        return folder.locked(() -> connectToAll(most));
    }

    private Map<String, SocketChannel> connectToAll(int most) throws IOException {
        Map<String, SocketChannel> peers = new LinkedHashMap<>();
        for (Path other : folder.sockets(SUFFIX)) {
            SocketChannel peer;
            try {
                peer = PrivateFolder.connect(other);
            } catch (IOException e) {
                continue; // one that does not accept is left alone
            }
            if (peer != null) {
                SocketChannel _ = peers.put(name(other), peer);
                if (peers.size() >= most) {
                    close(peers.values());
                    throw new IOException(
                            "it already has the maximum of %d ports; stop a VM, or use another network"
                                    .formatted(most));
                }
            }
        }
        return peers;
    }

    private static void close(Collection<SocketChannel> peers) throws IOException {
        for (SocketChannel peer : peers) {
            peer.close();
        }
    }

    private Path socket(String name) {
        return folder.path().resolve(name + SUFFIX);
    }

    private static boolean isThere(Path socket) {
        return Files.exists(socket, LinkOption.NOFOLLOW_LINKS);
    }

    private static Object inode(Path socket) throws IOException {
        return Files.getAttribute(socket, "unix:ino", LinkOption.NOFOLLOW_LINKS);
    }

    /** Renames the socket of a port that has not left, replacing any other of that name. */
    Port rename(Port port, String name) throws IOException {
        return folder.locked(() -> {
            Path socket = Files.move(port.socket(), socket(name), StandardCopyOption.ATOMIC_MOVE);
            return new Port(socket, port.server(), port.peers(), port.inode());
        });
    }

    /** Removes a port that has not been used, with its connections. */
    void abandon(Port port) throws IOException {
        leave(port);
        close(port.peers());
    }

    /** Closes a port's socket, and removes it unless another has replaced it. */
    void leave(Port port) {
        if (!port.server().isOpen()) {
            return;
        }
        try (ServerSocketChannel _ = port.server()) {
            // First the name: later it might be another's.
            folder.locked(() ->
                    inode(port.socket()).equals(port.inode())
                            && Files.deleteIfExists(port.socket()));
        } catch (IOException e) {
            // The next who joins removes it.
        }
    }
}
