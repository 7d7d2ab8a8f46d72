package io.queztl.node;

import io.queztl.api.rpc.RpcClient;
import io.queztl.api.rpc.RpcConnection;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.json.Json;
import io.queztl.base.process.ProcessText;
import io.queztl.base.process.QueztlProgram;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Log;
import io.queztl.store.vm.VmStore;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Starts the user's daemon on demand, and sends it requests. Most commands need no daemon. */
public final class DaemonClient {
    /** The log of a daemon that is started on demand, in {@link VmStore#logs}. */
    public static final String LOG = "daemon.log";

    private static final String SOCKET = "queztld";
    private static final String RPC_SOCKET = "queztld-rpc";
    private static final String KEEPER_LOCK = "queztld-keeper";
    private static final Duration RPC_TIMEOUT = Duration.ofSeconds(60);
    private static final int POLL_MILLIS = 50;

    /** A daemon that fails ends at once; this limit is only for one that hangs. */
    private static final long START_SECONDS = 600;

    private static final long KEEPER_SECONDS = 60;
    private static final long STOP_SECONDS = 120;
    private static final long OTHER_MILLIS = 500;

    private final Home home;

    /** Creates a client of the daemon of a Home. */
    public DaemonClient(Home home) {
        this.home = home;
    }

    /** Returns whether the daemon accepts connections. */
    public boolean isRunning() {
        try (SocketChannel _ = connect()) {
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Starts the daemon unless it is running.
     *
     * @throws CommandException if it does not start
     */
    public void ensureRunning() throws IOException, InterruptedException {
        if (isRunning() || awaitKeeper()) {
            Log.debugf(DaemonClient.class, "the daemon is running, and keeps its log level");
            return;
        }
        Path log = VmStore.of(home).logs().resolve(LOG);
        Log.debugf(DaemonClient.class, "starting the daemon, which logs to %s", log);
        Process process = start(log);
        long begun = System.nanoTime();
        while (System.nanoTime() - begun < TimeUnit.SECONDS.toNanos(START_SECONDS)) {
            try (SocketChannel _ = connect()) {
                return;
            } catch (IOException e) {
                if (!process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                    continue;
                }
                if (process.exitValue() != 0) {
                    break;
                }
                // Another daemon had the lock: it has just started, or is about to exit.
                Thread.sleep(OTHER_MILLIS);
                process = start(log);
            }
        }
        if (process.isAlive()) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "the daemon (process %d) is still starting after %d s; try again later, or see %s."
                            .formatted(process.pid(), START_SECONDS, log));
        }
        throw new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot start the daemon; see %s for the reason.".formatted(log));
    }

    /**
     * Ends the daemon by SIGTERM, and waits for its end.
     *
     * @return false if none was running
     * @throws CommandException if it cannot be signalled, or does not end
     */
    public boolean stop() throws IOException, InterruptedException {
        if (!isRunning()) {
            return false;
        }
        int pid = DescriptorSocket.listener(RuntimeFolder.of(home).path().resolve(SOCKET));
        ProcessHandle daemon = pid > 0 ? ProcessHandle.of(pid).orElse(null) : null;
        if (daemon == null || !daemon.destroy()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot stop the daemon: its process is not visible from here; stop it where it was started.");
        }
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(STOP_SECONDS);
        // A process that has ended has no command line, even if its parent never reaps it.
        while (!ProcessText.commandLine(daemon).isEmpty()) {
            if (System.nanoTime() - end > 0) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "the daemon has not ended within %d s; end it with 'kill -9 %d'."
                                .formatted(STOP_SECONDS, pid));
            }
            Thread.sleep(POLL_MILLIS);
        }
        return true;
    }

    /**
     * Makes this process the only one that starts the daemon, until the lock is closed. Others wait
     * for that daemon, since theirs would lack its options.
     */
    public LockFile becomeKeeper() throws IOException {
        return LockFile.shared(keeperLock());
    }

    private Path keeperLock() {
        return RuntimeFolder.of(home).path().resolve(KEEPER_LOCK);
    }

    /** Waits for the daemon of a keeper; returns false if there is no keeper. */
    private boolean awaitKeeper() throws IOException, InterruptedException {
        Path file = keeperLock();
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(KEEPER_SECONDS);
        while (Files.exists(file)) {
            try (LockFile free = LockFile.tryExclusive(file)) {
                if (free != null) {
                    return false;
                }
            }
            if (isRunning()) {
                return true;
            }
            if (System.nanoTime() - end > 0) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "'queztl cluster serve' has not restarted the daemon in %d s; see its output."
                                .formatted(KEEPER_SECONDS));
            }
            Thread.sleep(POLL_MILLIS);
        }
        return false;
    }

    private Process start(Path log) throws IOException {
        return QueztlProgram.daemon(home)
                .directory(Path.of("/").toFile())
                .redirectInput(Path.of("/dev/null").toFile())
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
                .redirectErrorStream(true)
                .start();
    }

    /**
     * Returns the daemon's socket for {@link RpcClient}s. The daemon opens it before its HTTP
     * socket.
     */
    public static Path rpcSocket(Home home) {
        return RuntimeFolder.of(home).path().resolve(RPC_SOCKET);
    }

    /** Returns a service of the daemon. Each call starts the daemon unless it is running. */
    public <T> T service(Class<T> type) {
        return service(type, RPC_TIMEOUT);
    }

    /** Returns a service whose calls fail after a time without a sign of life from the daemon. */
    <T> T service(Class<T> type, Duration timeout) {
        RpcClient client = new RpcClient(home, "this node's daemon", _ -> connectRpc());
        client.close(); // keep no idle connections, since callers do not close a service
        return client.proxy(type, timeout);
    }

    private RpcConnection connectRpc() throws IOException, InterruptedException {
        UnixDomainSocketAddress address = UnixDomainSocketAddress.of(rpcSocket(home));
        try {
            return RpcConnection.over(SocketChannel.open(address));
        } catch (IOException e) {
            ensureRunning();
        }
        try {
            return RpcConnection.over(SocketChannel.open(address));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the running daemon is from an older Queztl; end it and try again. Its VMs keep running.",
                    e);
        }
    }

    private SocketChannel connect() throws IOException {
        Path socket = RuntimeFolder.of(home).path().resolve(SOCKET);
        return SocketChannel.open(UnixDomainSocketAddress.of(socket));
    }

    /**
     * Sends a POST request without a body.
     *
     * @param path such as {@code /v1/web}
     * @return the members of the JSON response
     */
    public Map<?, ?> request(String path) throws IOException {
        String request =
                "POST %s HTTP/1.1\r\nHost: queztl\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
                        .formatted(path);
        String answer;
        try (SocketChannel channel = connect();
                InputStream in = Channels.newInputStream(channel)) {
            ByteBuffer bytes = StandardCharsets.US_ASCII.encode(request);
            while (bytes.hasRemaining()) {
                channel.write(bytes);
            }
            ByteArrayOutputStream all = new ByteArrayOutputStream();
            in.transferTo(all);
            answer = all.toString(StandardCharsets.UTF_8);
        }
        int body = answer.indexOf("\r\n\r\n");
        try {
            if (body > 0 && Json.parse(answer.substring(body)) instanceof Map<?, ?> members) {
                if (answer.startsWith("HTTP/1.1 2")) {
                    return members;
                }
                throw new CommandException(
                        ErrorCode.CONFLICT, String.valueOf(members.get("detail")));
            }
        } catch (Json.SyntaxException e) {
            throw new IOException(e);
        }
        throw new IOException("invalid response from the daemon");
    }
}
