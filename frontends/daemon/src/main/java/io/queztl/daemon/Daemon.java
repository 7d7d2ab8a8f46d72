package io.queztl.daemon;

import io.queztl.api.DaemonService;
import io.queztl.api.Node;
import io.queztl.api.access.AccessService;
import io.queztl.api.access.Role;
import io.queztl.api.appliance.ApplianceService;
import io.queztl.api.request.Limit;
import io.queztl.api.task.TaskService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.AotCache;
import io.queztl.base.process.NodeLog;
import io.queztl.base.process.QueztlProgram;
import io.queztl.base.process.ShutdownHook;
import io.queztl.base.tls.PemKeys;
import io.queztl.base.tls.ServerCertificate;
import io.queztl.cluster.ClusterHost;
import io.queztl.docker.DockerService;
import io.queztl.linux.Log;
import io.queztl.node.Launcher;
import io.queztl.node.LocalNode;
import io.queztl.node.StartQueue;
import io.queztl.node.Supervision;
import io.queztl.node.Supervisor;
import io.queztl.store.vm.VmStore;
import java.io.Closeable;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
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
 * One user's daemon: REST, the web console, Docker's API and the supervisor, all on one {@link
 * LocalNode}. Its state is on disk and in the VMs' processes, so it can be killed and restarted at
 * any time.
 */
public final class Daemon implements DaemonService {
    private static final String SOCKET = "queztld";
    private static final long IDLE_NANOS = TimeUnit.MINUTES.toNanos(5);
    private static final int CHECK_SECONDS = 10;
    private static final int CLOSE_SECONDS = 20;
    private static final NodeLog LOG = NodeLog.of(Daemon.class);

    /** For the service loader. */
    public Daemon() {}

    @Override
    public void run(Home home, Options options, PrintStream err) throws InterruptedException {
        // The daemon's key stores, and one that Netty makes as a probe, exist only in memory.
        // Protecting their keys against guessed passwords would add a second to its start.
        System.setProperty("keystore.pkcs12.keyPbeIterationCount", "1");
        if (!QueztlProgram.isTraining()) {
            run(home, options, err, null);
            return;
        }
        DaemonTraining training = new DaemonTraining();
        try {
            run(training.home(1), options, err, training);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void run(
            Home home, Options options, PrintStream err, @Nullable DaemonTraining training)
            throws InterruptedException {
        InetSocketAddress address = Listeners.address(options);
        Path folder = RuntimeFolder.of(home).path();
        try (FileChannel lock =
                FileChannel.open(
                        folder.resolve(SOCKET + ".lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE)) {
            if (lock.tryLock() == null) {
                if (options.idle()) {
                    return; // two commands started a daemon at the same time
                }
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "this user's daemon is running already; end it first with 'queztl daemon --stop'.");
            }
            ServiceLog log = new ServiceLog(err, options.jsonLog());
            log.install(VmStore.of(home));
            Log.debugf(
                    Daemon.class,
                    "process %d of Queztl %s",
                    ProcessHandle.current().pid(),
                    QueztlVersion.TEXT);
            serve(home, options, folder.resolve(SOCKET), address, log, training);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot create the daemon's socket in %s: %s."
                            .formatted(folder, e.getMessage()),
                    e);
        }
    }

    /** The JVM halts when its hooks return, and a member must first get the grace for its VMs. */
    private static void endInOrder(CountDownLatch end, CountDownLatch closed) {
        end.countDown();
        try {
            boolean _ = closed.await(CLOSE_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static void serve(
            Home home,
            Options options,
            Path socket,
            @Nullable InetSocketAddress address,
            ServiceLog log,
            @Nullable DaemonTraining training)
            throws IOException, InterruptedException {
        Access access = Access.of(home);
        // No bound: handlers block, and the task that would wake one must not queue behind them.
        // ConnectionGate bounds the work.
        VirtualThreadPool threads = new VirtualThreadPool(0);
        threads.setName("queztl-http");
        Server server = new Server(threads);
        HttpConfiguration http = new HttpConfiguration();
        http.setSendServerVersion(false);
        http.setRequestHeaderSize(Limit.REST_HEADER_BYTES.value());
        Files.deleteIfExists(socket); // left by a daemon that was killed
        UnixDomainServerConnector local =
                new UnixDomainServerConnector(server, new HttpConnectionFactory(http));
        local.setUnixDomainPath(socket);
        local.setIdleTimeout(TimeUnit.SECONDS.toMillis(Limit.SOCKET_IDLE_SECONDS.value()));
        local.setAcceptQueueSize(Limit.WAITING_CONNECTIONS.value());
        ConnectionGate.addTo(local);
        server.addConnector(local);
        Listeners listeners = new Listeners(server, http, options);
        Tasks tasks = new Tasks(home);
        StartQueue starts = new StartQueue(options.starts(), options.waiting());
        LocalNode node =
                new LocalNode(home, new Launcher(home).withStandby(), starts, Supervision.NONE);
        DaemonPart part = new DaemonPart();
        TaskRoutes listed = new TaskRoutes(tasks, part);
        Appliance appliance = Appliance.of(home, access, LOG);
        ApplianceService systems = new ApplianceCalls(appliance, part);
        ClusterHost cluster =
                new ClusterHost(
                        node,
                        joined -> {
                            AotCache.makeForMember(home);
                            joined.peerServer().add(ApplianceService.class, systems);
                            joined.peerServer()
                                    .add(TaskService.class, listed.service(Caller.LOCAL));
                            return List.of(part.join(joined), access.store().join(joined));
                        },
                        LOG);
        Router router = router(access, cluster.node(), node, part, tasks, server);
        RpcSocket.addTo(router, server, home, access.store(), cluster.failovers(), systems, listed);
        router.add(
                Role.ADMIN,
                "POST",
                "/v1/web",
                exchange ->
                        exchange.json(
                                200,
                                Map.of(
                                        "url",
                                        listeners.url()
                                                + "#"
                                                + access.secretOf(exchange).reveal())));
        DockerService docker =
                DockerService.open(node, new PeerEngines(part, cluster.node()), folder(socket));
        part.offer(docker.engine());
        router.add(
                Role.ADMIN,
                "POST",
                "/v1/docker",
                exchange -> exchange.json(200, Map.of("host", docker.address())));
        WebFiles.addTo(router);
        ManualFiles.addTo(router);
        server.setHandler(router);
        server.setErrorHandler(Router::refuse);
        CountDownLatch end = new CountDownLatch(1);
        Object own = null;
        Supervisor supervisor = new Supervisor(node, Supervisor::warn);
        Thread restarts =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-restarts")
                        .unstarted(() -> supervisor.run(!options.idle()));
        Thread events =
                Thread.ofPlatform().daemon().name("queztl-log").unstarted(() -> log.follow(node));
        CountDownLatch closed = new CountDownLatch(1);
        try (docker;
                ShutdownHook _ = ShutdownHook.add("queztl-daemon", () -> endInOrder(end, closed));
                Closeable _ = closed::countDown;
                cluster) {
            cluster.start(
                    router.guard().view(Caller.LOCAL, AccessService.class, access.store()),
                    tasks,
                    listed.service(Caller.LOCAL));
            start(server);

            Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-------"));
            own = fileKey(socket);
            restarts.start();
            events.start();
            LOG.accept("listening on the socket %s.".formatted(socket));
            if (address != null) {
                listeners.listen(address);
                LOG.accept(
                        "listening on %s for clients with the token; 'queztl web' prints the URL and the token."
                                .formatted(listeners.url()));
                if (appliance != null && options.certificate() instanceof Path certificate) {
                    appliance.start(
                            cluster.node().cluster(),
                            address,
                            ServerCertificate.fingerprint(
                                    PemKeys.read(certificate, options.key())));
                }
            }
            if (training != null) {
                training.run(socket);
                return;
            }
            AotCache.makeForDaemon(home);
            while (!end.await(CHECK_SECONDS, TimeUnit.SECONDS)) {
                long idle = System.nanoTime() - router.lastNanos();
                boolean needed =
                        tasks.busy() || supervisor.needed() || docker.needed() || cluster.needed();
                if (options.idle() && idle > IDLE_NANOS && !needed) {
                    break;
                }
                if (address == null && !Objects.equals(own, fileKey(socket))) {
                    // This happens at logout. The next command that needs a daemon starts one.
                    LOG.accept("the socket %s was deleted; exiting.".formatted(socket));
                    break;
                }
            }

        } finally {
            restarts.interrupt();
            events.interrupt();
            stop(server);
            if (own == null || own.equals(fileKey(socket))) {
                Files.deleteIfExists(socket);
            }
        }
    }

    /** The identity of a file (device and inode); null if it does not exist. */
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

    /**
     * All routes, except those that need the listeners of a running daemon.
     *
     * @param node reaches every VM of the cluster
     * @param local has this host's folders and start queue
     */
    static Router router(
            Access access,
            Node node,
            LocalNode local,
            DaemonPart part,
            Tasks tasks,
            Server server) {
        Router router = new Router(access, new Guard(node, local, part, access.auditor()));
        router.addOpen(
                "/openapi.json",
                exchange -> exchange.respond(200, "application/json", OpenApi.document()));
        router.addOpen("/health", exchange -> exchange.json(200, Map.of("status", "ok")));
        router.add(
                Role.VIEWER,
                "GET",
                "/v1/version",
                exchange -> exchange.json(200, Map.of("version", QueztlVersion.TEXT, "api", 1)));
        new TaskRoutes(tasks, part).addTo(router, local.home());
        VmRoutes.addTo(router, local.home(), new VmCreator(local, part), tasks);
        ClusterRoutes.addTo(router, part, tasks);
        AsideRoutes.addTo(router, part);
        ReservedRoutes.addTo(router, node, local.home());
        GroupRoutes.addTo(router, local.home(), tasks);
        StoreRoutes.addTo(router, tasks);
        SnapshotRoutes.addTo(router, tasks);
        BackupRoutes.addTo(router, local.home(), tasks);
        AccessRoutes.addTo(router, access, local.home());
        FileRoutes.addTo(router);
        SnapshotFileRoutes.addTo(router, local.home(), access.auditor());
        EventStream.addTo(router, node);
        SocketRoutes.addTo(router, server);
        HostRoutes.addTo(router, node, local.home());
        Metrics.addTo(router, node, local.home(), part);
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
            // The process is about to exit anyway.
        }
    }
}
