package io.queztl.linux;

import java.io.IOException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A folder that only this user can access, with the sockets by which the user's processes find each
 * other. A killed process leaves a stale socket behind, which is recognized by having no listener.
 * Sockets are created and removed under the folder's lock, so that a new one is not mistaken for
 * stale before its owner listens.
 */
public final class PrivateFolder {
    /** File locks belong to processes: between threads this one counts. */
    private static final Object THREADS = new Object();

    private final Path path;
    private final Path lock;

    private PrivateFolder(Path path, String lock) {
        this.path = path;
        this.lock = path.resolve(lock);
    }

    /**
     * Opens a folder, creating it if necessary.
     *
     * @param lock the name of its lock file
     * @throws IOException if it cannot be created or other users have access; the message is the
     *     end of an error message
     */
    public static PrivateFolder open(Path path, String lock) throws IOException {
        if (!Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
            try {
                Files.createDirectory(
                        path,
                        PosixFilePermissions.asFileAttribute(
                                PosixFilePermissions.fromString("rwx------")));
            } catch (FileAlreadyExistsException e) {
                // Another process created it first; its owner is checked below.
            }
        }
        Map<String, Object> found =
                Files.readAttributes(path, "unix:uid,mode,isDirectory", LinkOption.NOFOLLOW_LINKS);
        if (!Boolean.TRUE.equals(found.get("isDirectory")) || !user().equals(found.get("uid"))) {
            throw new IOException("it is not a folder owned by this user");
        }
        if (found.get("mode") instanceof Integer mode && (mode & 077) != 0) {
            throw new IOException("other users have access to it; its mode must be 0700");
        }
        return new PrivateFolder(path, lock);
    }

    /** The number of the user who runs this process. */
    public static Object user() throws IOException {
        return Files.getAttribute(Path.of("/proc/self"), "unix:uid");
    }

    /** Where it is. */
    public Path path() {
        return path;
    }

    /** What is done with the lock held. */
    @FunctionalInterface
    public interface Work<T> {
        /** Does it. */
        T run() throws IOException;
    }

    /** Runs a task under the folder's lock, which excludes other threads and processes. */
    public <T> T locked(Work<T> work) throws IOException {
        synchronized (THREADS) {
            try (FileChannel channel =
                            FileChannel.open(
                                    lock,
                                    Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE),
                                    PosixFilePermissions.asFileAttribute(
                                            PosixFilePermissions.fromString("rw-------")));
                    FileLock _ = channel.lock()) {
                return work.run();
            }
        }
    }

    /** Returns the sockets whose names have this suffix, sorted, including stale ones. */
    public List<Path> sockets(String suffix) throws IOException {
        try (Stream<Path> files = Files.list(path)) {
            return files.filter(file -> file.toString().endsWith(suffix)).sorted().toList();
        }
    }

    /** Listens on a socket that is not there yet, and that only this user can connect to. */
    public static ServerSocketChannel listen(Path socket, int backlog) throws IOException {
        ServerSocketChannel channel = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        try {
            channel.bind(UnixDomainSocketAddress.of(socket), backlog);
            Path _ =
                    Files.setPosixFilePermissions(
                            socket, PosixFilePermissions.fromString("rw-------"));
            return channel;
        } catch (IOException e) {
            channel.close();
            throw e;
        }
    }

    /**
     * Connects without blocking, and removes the socket if it is stale.
     *
     * @return null if the socket was removed
     * @throws IOException if a process is listening but does not accept now
     */
    public static @Nullable SocketChannel connect(Path socket) throws IOException {
        SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
        try {
            channel.configureBlocking(false);
            if (channel.connect(UnixDomainSocketAddress.of(socket))) {
                return channel;
            }
            throw new IOException("the connection was not accepted");
        } catch (ConnectException e) {
            channel.close();
            Files.deleteIfExists(socket); // refused
            return null;
        } catch (IOException e) {
            channel.close();
            throw e;
        }
    }

    /** Whether a process is listening, even if too busy to accept; removes a stale socket. */
    public static boolean answers(Path socket) {
        try (SocketChannel channel = connect(socket)) {
            return channel != null;
        } catch (IOException e) {
            return true;
        }
    }
}
