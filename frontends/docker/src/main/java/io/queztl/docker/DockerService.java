package io.queztl.docker;

import io.queztl.api.VmEvent;
import io.queztl.api.request.Connections;
import io.queztl.api.request.RequestException;
import io.queztl.base.process.ServiceLoop;
import io.queztl.docker.archive.ArchiveRoutes;
import io.queztl.docker.build.BuildVm;
import io.queztl.docker.buildx.BuildxRoutes;
import io.queztl.docker.cluster.ClusterEngines;
import io.queztl.docker.cluster.Engine;
import io.queztl.docker.cluster.Engines;
import io.queztl.docker.cluster.Forwarder;
import io.queztl.docker.container.ContainerRoutes;
import io.queztl.docker.container.Containers;
import io.queztl.docker.container.EndpointRoutes;
import io.queztl.docker.http.EngineSocket;
import io.queztl.docker.http.HttpConnection;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Refusals;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.ArchiveFolder;
import io.queztl.docker.image.ImageArchives;
import io.queztl.docker.image.ImageRoutes;
import io.queztl.docker.image.PushRoutes;
import io.queztl.docker.image.RegistryRoutes;
import io.queztl.docker.saved.ContainerCheckpoints;
import io.queztl.docker.saved.SavedStarts;
import io.queztl.docker.stream.ExecRoutes;
import io.queztl.docker.stream.StatisticsRoutes;
import io.queztl.docker.stream.StreamRoutes;
import io.queztl.docker.testcontainers.BuiltinContainers;
import io.queztl.docker.volume.VolumeRoutes;
import io.queztl.linux.Log;
import io.queztl.linux.PrivateListener;
import io.queztl.node.LocalNode;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Instant;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** Docker's API on a private socket. */
public final class DockerService implements Closeable {
    private static final long KNOWN_NANOS = TimeUnit.DAYS.toNanos(1);

    private final PrivateListener listener;
    private final Map<EngineSocket, PrivateListener> listeners;
    private final Engine engine;
    private final Routes routes;
    private final BuiltinContainers builtins;
    private final Connections connections = new Connections();
    private final AtomicInteger open = new AtomicInteger();
    private volatile long lastNanos;
    private volatile boolean known;

    private DockerService(
            Map<EngineSocket, PrivateListener> listeners,
            Containers containers,
            ClusterEngines cluster) {
        this.listeners = listeners;
        listener = listener(EngineSocket.MAIN);
        engine = new LocalEngine(containers, listener.path());
        Engines engines = new Engines(engine, cluster);
        Forwarder forwarder = new Forwarder(engines);
        BuildxRoutes buildx = new BuildxRoutes(containers);
        builtins = new BuiltinContainers(containers, buildx);
        routes = routes(containers, engines, buildx);
        routes.first((exchange, path) -> {
            if (path.equals("/images/create") || path.equals("/images/load")) {
                containers.expectFirst();
            }
            return builtins.answer(exchange, path) || forwarder.answer(exchange, path);
        });
    }

    /** Starts listening. */
    public static DockerService open(LocalNode node, ClusterEngines cluster, Path folder)
            throws IOException {
        Containers containers =
                new Containers(node, cluster, folder.resolve(EngineSocket.INNER.file()));
        Map<EngineSocket, PrivateListener> listeners = new EnumMap<>(EngineSocket.class);
        for (EngineSocket each : EngineSocket.values()) {
            listeners.put(each, PrivateListener.open(folder.resolve(each.file())));
        }
        DockerService service = new DockerService(listeners, containers, cluster);
        ArchiveFolder.clean(node.home());
        BuildVm.removeOrphans(containers);
        Instant now = Instant.now();
        containers.resumeAutoRemoval();
        for (EngineSocket socket : EngineSocket.values()) {
            Thread.ofPlatform()
                    .daemon()
                    .name("queztl-docker")
                    .start(() ->
                            ServiceLoop.run(
                                    "accepting a Docker client", () -> service.accept(socket)));
        }
        Thread.ofVirtual()
                .name("queztl-docker-arrivals")
                .start(() ->
                        ServiceLoop.run(
                                "watching for migrated containers",
                                () -> service.watchArrivals(containers, now)));
        return service;
    }

    /** Returns false once the listener is closed. */
    private boolean watchArrivals(Containers containers, Instant from)
            throws IOException, InterruptedException {
        Consumer<VmEvent> arrivals =
                event -> {
                    if (event.event().equals("migrate")) {
                        containers.arrived(event.id());
                    }
                };
        containers.node().watch(from, arrivals, listener.channel()::isOpen);
        return false;
    }

    /** The containers of this node, for the engines of the other nodes. */
    public Engine engine() {
        return engine;
    }

    /** The routes of an engine that has no socket and no cluster, for the reference and tests. */
    public static Routes routes(LocalNode node) {
        Path socket = Path.of("unused");
        ClusterEngines none = ClusterEngines.none(node);
        Containers containers = new Containers(node, none, socket);
        return routes(
                containers,
                new Engines(new LocalEngine(containers, socket), none),
                new BuildxRoutes(containers));
    }

    /** All routes of the API. */
    static Routes routes(Containers containers, Engines engines, BuildxRoutes buildx) {
        Routes routes = new Routes();
        SystemRoutes.addTo(routes, containers, engines);
        ImageArchives.addTo(routes, containers.images());
        ImageRoutes.addTo(routes, containers.images(), containers);
        PushRoutes.addTo(routes, containers.images());
        RegistryRoutes.addTo(routes, containers.images());
        ContainerRoutes.addTo(routes, containers, engines, new SavedStarts(containers));
        ContainerCheckpoints.addTo(routes, containers);
        StreamRoutes.addTo(routes, containers, engines);
        StatisticsRoutes.addTo(routes, containers);
        ExecRoutes.addTo(routes, containers, engines);
        ArchiveRoutes.addTo(routes, containers);
        EndpointRoutes.addTo(routes, containers, engines);
        VolumeRoutes.addTo(routes, containers.volumes());
        buildx.addTo(routes);
        Refusals.addTo(routes);
        return routes;
    }

    /** The value for {@code DOCKER_HOST}. Requesting it counts as use of the engine. */
    public String address() {
        lastNanos = System.nanoTime();
        known = true;
        return "unix://" + listener.path();
    }

    /** Whether the daemon must keep running: Docker's clients cannot start it. */
    public boolean needed() {
        return open.get() > 0
                || builtins.needed()
                || known && System.nanoTime() - lastNanos < KNOWN_NANOS;
    }

    /** Accepts the next client; false once the listener is closed. */
    private boolean accept(EngineSocket socket) throws IOException {
        try {
            SocketChannel channel = listener(socket).channel().accept();
            Connections.Slot slot = connections.open(channel);
            Thread.ofVirtual()
                    .name("queztl-docker-client")
                    .start(() ->
                            ScopedValue.where(EngineSocket.CURRENT, socket)
                                    .run(() -> serve(channel, slot)));
            return true;
        } catch (ClosedChannelException e) {
            return false;
        }
    }

    /** Answers the next request of a connection; false if no other can follow it. */
    private boolean serveOne(HttpConnection connection, Connections.Slot slot)
            throws IOException, InterruptedException {
        // No timeout between requests: Docker has none, and its clients' pools rely on that.
        if (!connection.awaitInput()) {
            return false;
        }
        slot.expectHeader();
        HttpExchange exchange = HttpExchange.read(connection);
        if (exchange == null) {
            return false;
        }
        try {
            slot.begin();
        } catch (RequestException e) {
            exchange.refuse(e);
            return false;
        }

        routes.answer(exchange);
        slot.end();
        return exchange.keepAlive();
    }

    private void serve(SocketChannel channel, Connections.Slot slot) {
        known = true;
        open.incrementAndGet();
        try (HttpConnection connection = new HttpConnection(channel)) {
            while (serveOne(connection, slot)) {
                lastNanos = System.nanoTime();
            }
        } catch (IOException e) {
            // The client has disconnected, or does not speak HTTP.
            Log.debug(DockerService.class, "a client of Docker's API", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            lastNanos = System.nanoTime();
            slot.release();
            open.decrementAndGet();
        }
    }

    @Override
    public void close() throws IOException {
        try (PrivateListener _ = listener(EngineSocket.READY);
                PrivateListener _ = listener(EngineSocket.INNER)) {
            listener.close();
        }
    }

    private PrivateListener listener(EngineSocket socket) {
        return Objects.requireNonNull(listeners.get(socket));
    }
}
