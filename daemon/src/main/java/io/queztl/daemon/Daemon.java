package io.queztl.daemon;

import io.queztl.api.DaemonService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.ShutdownHook;
import io.queztl.docker.DockerService;
import io.queztl.docker.request.Limit;
import io.queztl.node.Launcher;
import io.queztl.node.LocalNode;
import io.queztl.node.Supervision;
import io.queztl.runner.ExitStatus;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.unixdomain.server.UnixDomainServerConnector;
import org.eclipse.jetty.util.thread.VirtualThreadPool;
import org.jspecify.annotations.Nullable;

/**
 * The daemon of a user. It holds no VM and knows nothing that is not on the disk or in the VMs'
 * processes, so that it can end and begin at any moment.
 */
public final class Daemon implements DaemonService {
    private static final String SOCKET = "queztld";
    private static final long IDLE_NANOS = TimeUnit.MINUTES.toNanos(5);
    private static final int LOOK_SECONDS = 10;

    /** For the service loader. */
    public Daemon() {}

    @Override
    public int run(Options options, PrintStream err) throws InterruptedException {
        InetSocketAddress address = Listeners.address(options);
        Path folder = RuntimeFolder.of(Home.current()).path();
        try (FileChannel lock =
                FileChannel.open(
                        folder.resolve(SOCKET + ".lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE)) {
            if (lock.tryLock() == null) {
                if (options.idle()) {
                    return ExitStatus.OK; // two have wanted one at the same time
                }
                throw new CommandException(
                        ErrorCode.CONFLICT, "a daemon of this user is running already.");
            }
            ServiceLog log = new ServiceLog(err, options.jsonLog());
            log.captureLoggers();
            return serve(options, folder.resolve(SOCKET), address, log);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "the daemon's socket in %s cannot be made: %s."
                            .formatted(folder, e.getMessage()),
                    e);
        }
    }

    private static int serve(
            Options options, Path socket, @Nullable InetSocketAddress address, ServiceLog log)
            throws IOException, InterruptedException {
        Access access = Access.of(DataFolder.of(Home.current()).resolve("daemon/token"));
        // No bound: handlers block, and the task that would wake one must not queue behind them.
        // ConnectionGate bounds the work.
        VirtualThreadPool threads = new VirtualThreadPool(0);
        threads.setName("queztl-http");
        Server server = new Server(threads);
        HttpConfiguration http = new HttpConfiguration();
        http.setSendServerVersion(false);
        http.setRequestHeaderSize(Limit.REST_HEADER_BYTES.value());
        Files.deleteIfExists(socket); // of one that was killed
        UnixDomainServerConnector here =
                new UnixDomainServerConnector(server, new HttpConnectionFactory(http));
        here.setUnixDomainPath(socket);
        here.setIdleTimeout(TimeUnit.SECONDS.toMillis(Limit.SOCKET_IDLE_SECONDS.value()));
        here.setAcceptQueueSize(Limit.WAITING_CONNECTIONS.value());
        ConnectionGate.addTo(here);
        server.addConnector(here);
        Listeners listeners = new Listeners(server, http, options);
        Tasks tasks = new Tasks();
        StartQueue starts = new StartQueue(options.starts(), options.waiting());
        Router router = router(access, tasks, starts, server);
        router.add(
                "POST",
                "/v1/web",
                (exchange, path) ->
                        exchange.json(200, Map.of("url", listeners.url() + "#" + access.token())));
        LocalNode node =
                new LocalNode(
                        Home.current(),
                        new Launcher(Home.current()),
                        new io.queztl.node.StartQueue(options.starts(), options.waiting()),
                        Supervision.NONE);
        DockerService docker = DockerService.open(node, folder(socket));
        router.add(
                "POST",
                "/v1/docker",
                (exchange, path) -> exchange.json(200, Map.of("host", docker.address())));
        WebFiles.addTo(router);
        server.setHandler(router);
        server.setErrorHandler(Router::refuse);
        CountDownLatch end = new CountDownLatch(1);
        Object own = null;
        Supervisor supervisor = new Supervisor(starts, log);
        Thread looks =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-restarts")
                        .unstarted(() -> supervisor.run(!options.idle()));
        Thread events =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-log")
                        .unstarted(() -> log.follow(VmStore.of(Home.current()).journal()));
        try (docker;
                ShutdownHook _ = ShutdownHook.add("queztl-daemon", end::countDown)) {
            start(server);
            Path _ =
                    Files.setPosixFilePermissions(
                            socket, PosixFilePermissions.fromString("rw-------"));
            own = fileKey(socket);
            looks.start();
            events.start();
            log.say("the API is at the socket %s.".formatted(socket));
            if (address != null) {
                listeners.listen(address);
                log.say(
                        "and at %s for who has the token; 'queztl web' prints both."
                                .formatted(listeners.url()));
            }
            while (!end.await(LOOK_SECONDS, TimeUnit.SECONDS)) {
                long still = System.nanoTime() - router.lastNanos();
                boolean needed = tasks.busy() || supervisor.needed() || docker.needed();
                if (options.idle() && still > IDLE_NANOS && !needed) {
                    break;
                }
                if (address == null && !Objects.equals(own, fileKey(socket))) {
                    // As when the user has logged out: the next one to ask starts another.
                    log.say("the socket %s is gone, and so is the daemon.".formatted(socket));
                    break;
                }
            }
            return ExitStatus.OK;
        } finally {
            looks.interrupt();
            events.interrupt();
            stop(server);
            if (own == null || own.equals(fileKey(socket))) {
                Files.deleteIfExists(socket);
            }
        }
    }

    /** What a file is, whatever its name; null if there is none. */
    private static @Nullable Object fileKey(Path file) throws IOException {
        try {
            return Files.readAttributes(file, BasicFileAttributes.class).fileKey();
        } catch (NoSuchFileException e) {
            return null;
        }
    }

    private static Path folder(Path socket) {
        return Objects.requireNonNull(socket.getParent());
    }

    /** All that can be asked for, but for what needs a daemon that runs. */
    static Router router(Access access, Tasks tasks, StartQueue starts, Server server) {
        Router router = new Router(access);
        router.addOpen(
                "/openapi.json",
                (exchange, path) ->
                        exchange.answer(
                                200, "application/json", WebFiles.resource("openapi.json")));
        router.addOpen("/health", (exchange, path) -> exchange.json(200, Map.of("status", "ok")));
        router.add(
                "GET",
                "/v1/version",
                (exchange, path) ->
                        exchange.json(200, Map.of("version", QueztlVersion.TEXT, "api", 1)));
        router.add("GET", "/v1/tasks", (exchange, path) -> exchange.json(200, tasks.list()));
        router.add(
                "GET",
                "/v1/tasks/{task}",
                (exchange, path) -> tasks.answer(exchange, path.getOrDefault("task", "")));
        VmRoutes.addTo(router, tasks, starts);
        StoreRoutes.addTo(router, tasks, starts);
        EventStream.addTo(router);
        ConsoleSocket.addTo(router, server);
        Metrics.addTo(router);
        return router;
    }

    private static void start(Server server) throws IOException {
        try {
            server.start();
        } catch (IOException e) {
            throw e;
        } catch (Exception e) {
            throw new IOException(e);
        }
    }

    private static void stop(Server server) {
        try {
            server.stop();
        } catch (Exception e) {
            // It ends with the process.
        }
    }
}
