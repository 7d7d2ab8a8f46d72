package io.queztl.runner.screen;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.devices.screen.rfb.RfbSession;
import io.queztl.linux.Log;
import io.queztl.linux.PrivateFolder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.SecureRandom;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Accepts VNC viewers, on the socket {@code NAME.vnc} beside the control socket or on a port of
 * 127.0.0.1. Every user of the host can reach a port, so there a viewer needs a random password,
 * and connections that have not given it yield to newer ones.
 */
final class VncListener implements AutoCloseable {
    private static final String SUFFIX = ".vnc";
    private static final int BACKLOG = 16;
    private static final int MAX_UNADMITTED = 8;
    private static final long RETRY_MILLIS = 200;

    /** The protocol uses no more characters. */
    private static final int PASSWORD_LENGTH = 8;

    private static final String LETTERS =
            "abcdefghijkmnopqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789";

    /** Serves a viewer that was admitted. */
    interface Handler {
        void serve(RfbSession session) throws IOException;
    }

    private final Path folder;
    private final @Nullable Integer port;
    private final @Nullable Secret password;
    private final Handler handler;

    // guarded by this
    private final Set<SocketChannel> connections = new HashSet<>();
    private final SequencedSet<SocketChannel> unadmitted = new LinkedHashSet<>();
    private Path socket;
    private @Nullable ServerSocketChannel server;

    /** Identifies the socket's file, which the target of a migration may replace. */
    private @Nullable Object file;

    private boolean closed;

    /**
     * @param folder private to this user
     * @param port null for the socket
     */
    VncListener(Path folder, String vm, @Nullable Integer port, Handler handler) {
        this.folder = folder;
        this.port = port;
        this.handler = handler;
        socket = folder.resolve(vm + SUFFIX);
        password = port == null ? null : randomPassword();
    }

    private static Secret randomPassword() {
        StringBuilder text = new StringBuilder();
        new SecureRandom()
                .ints(PASSWORD_LENGTH, 0, LETTERS.length())
                .forEach(i -> text.append(LETTERS.charAt(i)));
        return Secret.of(text.toString());
    }

    /**
     * Starts to accept viewers.
     *
     * @param patient keep trying in the background instead of failing
     * @throws CommandException if it cannot listen
     */
    void start(boolean patient) {
        try {
            ServerSocketChannel _ = listening();
        } catch (IOException e) {
            if (!patient) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "cannot listen for VNC viewers on %s (%s); choose another with --display vnc,port=N."
                                .formatted(address(), e.getMessage()),
                        e);
            }
        }
        Thread.ofPlatform().daemon().name("queztl-vnc").start(this::accept);
    }

    /** The path of the socket, or {@code 127.0.0.1:PORT}. */
    synchronized String address() {
        return port == null
                ? socket.toString()
                : "127.0.0.1:" + (server == null ? port : server.socket().getLocalPort());
    }

    /** Null for the socket. */
    @Nullable Secret password() {
        return password;
    }

    /** Returns the listening channel, which it opens if necessary; null after the close. */
    private synchronized @Nullable ServerSocketChannel listening() throws IOException {
        if (closed) {
            return null;
        }
        if (server == null && port == null) {
            // This VM has the name, so a socket of that name is stale or of its former process.
            Files.deleteIfExists(socket);
            server = PrivateFolder.listen(socket, BACKLOG);
            file = identity();
        } else if (server == null && port != null) {
            ServerSocketChannel channel = ServerSocketChannel.open(StandardProtocolFamily.INET);
            try {
                server =
                        channel.bind(
                                new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), port),
                                BACKLOG);
            } catch (IOException e) {
                channel.close();
                throw e;
            }
        }
        return server;
    }

    private Object identity() throws IOException {
        return Files.readAttributes(socket, BasicFileAttributes.class).fileKey();
    }

    private void accept() {
        while (true) {
            try {
                ServerSocketChannel channel = listening();
                if (channel == null) {
                    return;
                }
                SocketChannel viewer = channel.accept();
                add(viewer);
                Thread.ofPlatform().daemon().name("queztl-vnc-viewer").start(() -> serve(viewer));
            } catch (IOException e) {
                // The port is still in use, the host is out of descriptors, or this was closed.
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS));
            }
        }
    }

    private synchronized void add(SocketChannel viewer) {
        if (unadmitted.size() == MAX_UNADMITTED) {
            drop(unadmitted.getFirst());
        }
        connections.add(viewer);
        unadmitted.add(viewer);
        if (closed) {
            drop(viewer);
        }
    }

    private void serve(SocketChannel viewer) {
        try {
            if (port != null) {
                viewer.setOption(StandardSocketOptions.TCP_NODELAY, true);
            }
            RfbSession session =
                    new RfbSession(
                            Channels.newInputStream(viewer), Channels.newOutputStream(viewer));
            session.admit(password == null ? null : password.reveal());
            synchronized (this) {
                unadmitted.remove(viewer);
            }
            handler.serve(session);
        } catch (IOException e) {
            Log.debug(VncListener.class, "a VNC viewer", e);
        } finally {
            drop(viewer);
        }
    }

    private synchronized void drop(SocketChannel viewer) {
        connections.remove(viewer);
        unadmitted.remove(viewer);
        try {
            viewer.close();
        } catch (IOException e) {
            Log.debug(VncListener.class, "closing a VNC viewer", e);
        }
    }

    /** Renames the socket; if that fails, {@link #address} still has the old one. */
    synchronized void rename(String vm) {
        try {
            if (file != null) {
                socket =
                        Files.move(
                                socket,
                                folder.resolve(vm + SUFFIX),
                                StandardCopyOption.ATOMIC_MOVE);
            }
        } catch (IOException e) {
            Log.warn(
                    VncListener.class,
                    "cannot rename the VNC socket",
                    e,
                    "it keeps its name; 'queztl screen' prints it");
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        List.copyOf(connections).forEach(this::drop);
        try (ServerSocketChannel _ = server) {
            if (file != null && file.equals(identity())) {
                Files.delete(socket);
            }
        } catch (IOException e) {
            Log.debug(VncListener.class, "removing the VNC socket", e);
        }
        file = null;
    }
}
