package io.queztl.docker.container;

import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.api.VmUpdate;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.cluster.ContainerQuery;
import io.queztl.docker.cluster.Engines;
import io.queztl.docker.cluster.MigratedContainers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.EngineSocket;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.linux.Log;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** {@code /containers}: lists and inspects containers, and controls their life cycle. */
public final class ContainerRoutes {

    private final Containers containers;
    private final Engines engines;
    private final Node node;
    private final Starter starter;
    private final StartTurns turns = new StartTurns();

    /** Starts a stopped container in the way that a request asks for. */
    @FunctionalInterface
    public interface Starter {
        void start(Container container, HttpExchange request)
                throws DockerException, IOException, InterruptedException;
    }

    private ContainerRoutes(Containers containers, Engines engines, Starter starter) {
        this.starter = starter;
        this.containers = containers;
        this.engines = engines;
        node = containers.node();
    }

    public static void addTo(
            Routes routes, Containers containers, Engines engines, Starter starter) {
        ContainerRoutes all = new ContainerRoutes(containers, engines, starter);
        routes.add(
                "GET",
                "/containers/json",
                exchange -> ContainerList.send(exchange, containers, engines));
        routes.add("POST", "/containers/create", all::create);
        routes.add("POST", "/containers/prune", all::prune);
        routes.add("GET", "/containers/{id}/json", all::inspect);
        routes.add("POST", "/containers/{id}/start", all::start);
        routes.add("POST", "/containers/{id}/stop", all::stop);
        routes.add("POST", "/containers/{id}/restart", all::restart);
        routes.add("POST", "/containers/{id}/kill", all::kill);
        routes.add("POST", "/containers/{id}/pause", all::pause);
        routes.add("POST", "/containers/{id}/unpause", all::unpause);
        routes.add("POST", "/containers/{id}/wait", all::await);
        routes.add("POST", "/containers/{id}/rename", all::rename);
        routes.add("POST", "/containers/{id}/update", all::update);
        routes.add("DELETE", "/containers/{id}", all::remove);
        routes.refuse(
                "DELETE",
                "/containers/{id}/{link}",
                "a link lasts as long as its container is in the network; use 'docker network disconnect'.");
    }

    private void inspect(HttpExchange exchange) throws DockerException, IOException {
        Container container = containers.get(exchange);
        Map<String, @Nullable Object> members =
                new Views(containers).whole(container, node.find(container.id()));
        if (exchange.flag("size")) {
            DiskUsage.addTo(members, container, containers.images());
        }
        exchange.json(200, members);
    }

    // ---- life cycle

    private void create(HttpExchange exchange) throws DockerException, IOException {
        JsonObject body = new JsonObject(exchange.json());
        if (EngineSocket.READY.isCurrent()) {
            ReadyLabel.addDefault(body, containers.images().get(body.text("Image")).config());
        }
        Container created =
                containers.create(
                        exchange.query("name").replaceFirst("^/", ""), body, exchange::warn);
        containers.audit().done("vm.create", created.vm().title() + " " + created.image());
        exchange.json(201, Map.of("Id", created.id(), "Warnings", exchange.warnings()));
    }

    private void start(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        String id = containers.get(exchange).id();
        turns.begin(id);
        try {
            start(containers.get(id), exchange);
        } finally {
            turns.end(id);
        }
    }

    private void start(Container container, HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        if (container.active()) {
            if (Views.state(node.find(container.id())).equals("paused")) {
                throw DockerException.conflict(
                        "cannot start a paused container, try unpause instead");
            }
            exchange.empty(304);
            return;
        }
        try {
            starter.start(container, exchange);
        } catch (CommandException e) {
            // 'docker run --rm' shows the error only once the container is gone.
            boolean startedByOther = e.code() == ErrorCode.CONFLICT && container.active();
            if (container.autoRemove() && !startedByOther) {
                removeUnstarted(container);
            }
            throw e;
        }
        containers.audit().done("vm.start", container.vm().title());
        exchange.empty(204);
    }

    private void removeUnstarted(Container container) throws IOException, InterruptedException {
        try {
            containers.remove(container, true);
            containers.removeVolumes(container);
        } catch (CommandException | DockerException e) {
            container
                    .vm()
                    .warn(
                            ContainerRoutes.class,
                            "cannot remove the container, which has --rm and did not start",
                            e,
                            "remove it with 'docker rm -f'");
        }
    }

    private void stop(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(exchange);
        StopOptions how = stopOptions(container, exchange);

        boolean stopped = node.stop(container.id(), how);
        if (stopped) {
            containers.report(container, "stop", Map.of());
        }
        exchange.empty(stopped ? 204 : 304);
    }

    private void restart(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(exchange);
        StopOptions how = stopOptions(container, exchange);

        containers.restart(container, how);
        containers.report(container, "restart", Map.of());
        exchange.empty(204);
    }

    /** The container's stop signal and grace period, unless the request overrides them. */
    private static StopOptions stopOptions(Container container, HttpExchange exchange)
            throws DockerException {
        JsonObject config = container.config();
        String requested = exchange.query("signal");
        int signal =
                Signals.number(
                        requested.isEmpty() ? config.text("StopSignal") : requested, Signals.TERM);
        boolean own = config.members().get("StopTimeout") != null;
        long seconds =
                exchange.number(
                        "t",
                        own ? config.number("StopTimeout") : StopOptions.DEFAULT_GRACE_SECONDS);
        // A negative timeout waits forever.
        return StopOptions.signal(
                signal,
                seconds < 0 ? Integer.MAX_VALUE : Math.clamp(seconds, 0, Integer.MAX_VALUE));
    }

    private void kill(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(exchange);
        int number = Signals.number(exchange.query("signal"), Signals.KILL);
        if (!container.active()) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "cannot kill container: %s: container %s is not running"
                            .formatted(exchange.name("id"), container.id()));
        }
        containers.report(container, "kill", Map.of("signal", String.valueOf(number)));
        if (number == Signals.KILL || !container.vm().running()) {

            node.stop(container.id(), StopOptions.KILL);
        } else {
            try {
                node.call(container.id(), new Operation.Signal(number));
            } catch (CommandException e) {
                throw new DockerException(
                        DockerException.CONFLICT,
                        "cannot kill container: %s: %s"
                                .formatted(exchange.name("id"), e.getMessage()));
            }
        }
        exchange.empty(204);
    }

    private void pause(HttpExchange exchange) throws DockerException, IOException {
        Container container = containers.get(exchange);
        requirePaused(container, false);
        try {
            node.call(container.id(), new Operation.Suspend());
        } catch (CommandException e) {
            // It is migrating.
            node.call(container.id(), new Operation.Pause());
            container
                    .vm()
                    .warn(
                            ContainerRoutes.class,
                            "cannot freeze the container's processes",
                            e,
                            "the whole VM is paused, and its monotonic clock stops until it resumes");
        }
        containers.report(container, "pause", Map.of());
        exchange.empty(204);
    }

    private void unpause(HttpExchange exchange) throws DockerException, IOException {
        Container container = containers.get(exchange);
        requirePaused(container, true);
        node.call(container.id(), new Operation.Resume());
        containers.report(container, "unpause", Map.of());
        exchange.empty(204);
    }

    private void requirePaused(Container container, boolean paused) throws DockerException {
        if (!container.vm().running()) {
            throw DockerException.conflict("Container %s is not running".formatted(container.id()));
        }
        if (Views.state(node.find(container.id())).equals("paused") != paused) {
            throw DockerException.conflict(
                    "Container %s is %s paused"
                            .formatted(container.id(), paused ? "not" : "already"));
        }
    }

    /**
     * Sends the headers at once: {@code docker run} starts the container only after it has received
     * them.
     */
    private void await(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        Engines.Located container = engines.get(exchange.name("id"));
        String condition = exchange.query("condition");
        long number = container.state().runs();
        boolean running = container.state().running();
        long before =
                switch (condition) {
                    case "", "not-running" -> running ? number - 1 : Math.max(number - 1, -1);
                    case "next-exit", "removed" -> running ? number - 1 : number;
                    default ->
                            throw new DockerException(
                                    DockerException.BAD_REQUEST,
                                    "invalid condition: \"%s\"".formatted(condition));
                };
        boolean over = condition.matches("|not-running") && !running;
        int status = container.state().exitStatus();
        try (OutputStream out = exchange.stream("application/json");
                Closeable _ = exchange.interruptOnDisconnect()) {
            if (!over) {
                status = engines.awaitExit(container, before);
                if (condition.equals("removed")) {
                    engines.awaitRemoval(container);
                }
            }
            out.write(
                    (Json.write(Map.of("StatusCode", status)) + "\n")
                            .getBytes(StandardCharsets.UTF_8));
        }
    }

    private void rename(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(exchange);
        String name = exchange.query("name").replaceFirst("^/", "");
        if (name.equals(container.vm().title())) {
            throw DockerException.invalid(
                    "Renaming a container with the same name as its current name");
        }
        containers.requireFree(name);
        node.update(container.id(), VmUpdate.NONE.withName(name));
        containers.audit().done("vm.rename", container.vm().title() + " " + name);
        exchange.empty(204);
    }

    private void update(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(exchange);
        ContainerUpdate.apply(node, container, new JsonObject(exchange.json()));
        containers.report(container, "update", Map.of());
        exchange.json(200, Map.of("Warnings", exchange.warnings()));
    }

    private void remove(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(exchange);
        containers.remove(container, exchange.flag("force"));
        if (exchange.flag("v") || container.autoRemove()) {
            containers.removeVolumes(container);
        }
        exchange.empty(204);
    }

    private void prune(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        Filters filters = Filters.of(exchange, "label", "label!", "until");
        Instant until = filters.until();
        List<String> done = new ArrayList<>();
        long reclaimed = 0;
        List<Container> here = containers.list();
        for (Container each : here) {
            if (!each.active()
                    && each.vm().metadata().created().isBefore(until)
                    && filters.labels(each.labels())) {
                try {
                    long bytes = DiskUsage.written(each);
                    containers.remove(each, false);
                    reclaimed += bytes;
                    done.add(each.id());
                } catch (CommandException e) {
                    if (e.code() != ErrorCode.CONFLICT) {
                        throw e;
                    }
                    // It has just been started.
                }
            }
        }
        Map<String, List<String>> stopped = new HashMap<>(filters.all());
        stopped.put("status", List.of("created", "exited", "dead"));
        Instant before = until.equals(Instant.MAX) ? null : until;
        for (MigratedContainers.Entry each :
                containers.listMigrated(
                        new ContainerQuery(stopped, before, null, true, true), here)) {
            try {
                containers.migrated().remove(each, false);
                reclaimed += each.members().get("SizeRw") instanceof Long bytes ? bytes : 0;
                done.add(each.id());
            } catch (CommandException e) {
                Log.warn(
                        ContainerRoutes.class,
                        "cannot prune container %.12s on another node".formatted(each.id()),
                        e,
                        "it stays; prune again later");
            }
        }
        done.addAll(containers.unstored().prune(filters));
        exchange.json(200, Map.of("ContainersDeleted", done, "SpaceReclaimed", reclaimed));
    }
}
