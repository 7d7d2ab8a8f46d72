package io.queztl.docker;

import io.queztl.base.DebugLog;
import io.queztl.base.process.ServiceLoop;
import io.queztl.devices.host.PrivateListener;
import io.queztl.docker.build.BuildRoutes;
import io.queztl.docker.container.ArchiveRoutes;
import io.queztl.docker.container.ContainerRoutes;
import io.queztl.docker.container.Containers;
import io.queztl.docker.container.ExecRoutes;
import io.queztl.docker.container.NetworkRoutes;
import io.queztl.docker.container.StatisticsRoutes;
import io.queztl.docker.container.StreamRoutes;
import io.queztl.docker.container.VolumeRoutes;
import io.queztl.docker.http.HttpConnection;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Refusals;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.ArchiveFolder;
import io.queztl.docker.image.ImageArchives;
import io.queztl.docker.image.ImageRoutes;
import io.queztl.docker.image.PushRoutes;
import io.queztl.docker.request.Connections;
import io.queztl.docker.request.RequestException;
import io.queztl.docker.testcontainers.BuiltinContainers;
import io.queztl.store.vm.StoredVm;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** Docker's API on a private socket. */
public final class DockerService implements Closeable {
    /** What the socket is called in the folder of the others. */
    private static final String SOCKET = "docker-engine";

    private static final long KNOWN_NANOS = TimeUnit.DAYS.toNanos(1);

    private final PrivateListener listener;
    private final Routes routes;
    private final BuiltinContainers standIns;
    private final Connections connections = new Connections();
    private final AtomicInteger open = new AtomicInteger();
    private volatile long lastNanos;
    private volatile boolean known;

    /** How a VM that does not run is started, in a process of its own. */
    @FunctionalInterface
    public interface Start {
        /**
         * Returns when its guest begins.
         *
         * @param progress told how far it is, a line each
         */
        void start(StoredVm vm, Consumer<String> progress) throws IOException, InterruptedException;
    }

    private DockerService(PrivateListener listener, Routes routes, BuiltinContainers standIns) {
        this.listener = listener;
        this.routes = routes;
        this.standIns = standIns;
    }

    /** Listens from now on. */
    public static DockerService open(Path folder, Start start) throws IOException {
        Containers containers = new Containers(start);
        Routes routes = routes(containers);
        BuiltinContainers standIns = new BuiltinContainers(containers);
        routes.first(standIns::answer);
        DockerService service =
                new DockerService(PrivateListener.open(folder.resolve(SOCKET)), routes, standIns);
        ArchiveFolder.clean();
        containers.goOn();
        Thread.ofPlatform()
                .daemon()
                .name("queztl-docker")
                .start(() -> ServiceLoop.run("accepting a Docker client", service::accept));
        return service;
    }

    /** All that can be asked for. */
    public static Routes routes(Containers containers) {
        Routes routes = new Routes();
        SystemRoutes.addTo(routes, containers);
        ImageArchives.addTo(routes, containers);
        ImageRoutes.addTo(routes, containers);
        PushRoutes.addTo(routes, containers);
        ContainerRoutes.addTo(routes, containers);
        StreamRoutes.addTo(routes, containers);
        StatisticsRoutes.addTo(routes, containers);
        ExecRoutes.addTo(routes, containers);
        ArchiveRoutes.addTo(routes, containers);
        NetworkRoutes.addTo(routes, containers);
        VolumeRoutes.addTo(routes);
        BuildRoutes.addTo(routes, containers);
        Refusals.addTo(routes);
        return routes;
    }

    /** Where clients find it, as {@code DOCKER_HOST} has it; they will come. */
    public String address() {
        lastNanos = System.nanoTime();
        known = true;
        return "unix://" + listener.path();
    }

    /** Whether somebody may come: a client starts no daemon that it does not find. */
    public boolean needed() {
        return open.get() > 0
                || standIns.needed()
                || known && System.nanoTime() - lastNanos < KNOWN_NANOS;
    }

    /** Takes the next client; false once the daemon ends. */
    private boolean accept() throws IOException {
        try {
            SocketChannel channel = listener.channel().accept();
            Connections.Slot slot = connections.open(channel);
            Thread.ofVirtual().name("queztl-docker-client").start(() -> serve(channel, slot));
            return true;
        } catch (ClosedChannelException e) {
            return false;
        }
    }

    /** Answers the next request of a connection; false if no other can follow it. */
    private boolean serveOne(HttpConnection wire, Connections.Slot slot)
            throws IOException, InterruptedException {
        // No timeout between requests: Docker has none, and its clients' pools rely on that.
        if (!wire.awaitInput()) {
            return false;
        }
        slot.expectHeader();
        HttpExchange call = HttpExchange.read(wire);
        if (call == null) {
            return false;
        }
        try {
            slot.begin();
        } catch (RequestException e) {
            call.refuse(e);
            return false;
        }
        routes.answer(call);
        slot.end();
        return call.goesOn();
    }

    private void serve(SocketChannel channel, Connections.Slot slot) {
        known = true;
        open.incrementAndGet();
        try (HttpConnection wire = new HttpConnection(channel)) {
            while (serveOne(wire, slot)) {
                lastNanos = System.nanoTime();
            }
        } catch (IOException e) {
            // Whoever has asked is gone, or speaks something else.
            DebugLog.ended(DockerService.class, "a client of Docker's API", e);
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
        listener.close();
    }
}
