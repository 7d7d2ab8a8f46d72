package io.queztl.docker.container;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.Json;
import io.queztl.docker.DiskUsage;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.NameFilters;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.StoredImages;
import io.queztl.node.Ends;
import io.queztl.node.Vms;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** {@code /containers}: their lives, and what is known of them. */
public final class ContainerRoutes {
    /** How long a guest has after its program has been killed. */
    private static final int KILLED_SECONDS = 15;

    private final Containers containers;

    private ContainerRoutes(Containers containers) {
        this.containers = containers;
    }

    public static void addTo(Routes routes, Containers containers) {
        ContainerRoutes all = new ContainerRoutes(containers);
        routes.add("GET", "/containers/json", all::list);
        routes.add("POST", "/containers/create", all::create);
        routes.add("POST", "/containers/prune", all::prune);
        routes.add("GET", "/containers/{id}/json", all::inspect);
        routes.add("POST", "/containers/{id}/start", all::start);
        routes.add("POST", "/containers/{id}/stop", all::stop);
        routes.add("POST", "/containers/{id}/restart", all::restart);
        routes.add("POST", "/containers/{id}/kill", all::kill);
        routes.add("POST", "/containers/{id}/pause", all.asking(new Operation.Pause()));
        routes.add("POST", "/containers/{id}/unpause", all.asking(new Operation.Resume()));
        routes.add("POST", "/containers/{id}/wait", all::await);
        routes.add("POST", "/containers/{id}/rename", all::rename);
        routes.add("POST", "/containers/{id}/update", all::update);
        routes.add("DELETE", "/containers/{id}", all::remove);
    }

    // ---- lists

    private void list(HttpExchange call) throws DockerException, IOException {
        Filters filters =
                Filters.of(
                        call,
                        "id",
                        "name",
                        "label",
                        "label!",
                        "status",
                        "ancestor",
                        "exited",
                        "before",
                        "since",
                        "network",
                        "publish",
                        "expose",
                        "volume",
                        "health",
                        "is-task");
        for (String name : List.of("publish", "expose", "is-task")) {
            if (!filters.values(name).isEmpty()) {
                throw new DockerException(
                        DockerException.UNKNOWN_HERE,
                        "the filter '%s' is not known here; leave it out.".formatted(name));
            }
        }
        boolean all = call.flag("all") || !filters.values("status").isEmpty();
        long most = call.number("limit", 0);
        List<Container> wanted = new ArrayList<>();
        for (Container each : containers.list()) {
            if (fits(each, filters) && (all || most > 0 || each.active())) {
                wanted.add(each);
            }
        }
        List<Map<String, @Nullable Object>> lines = new ArrayList<>();
        for (Map<String, @Nullable Object> line : lines(containers, wanted, call.flag("size"))) {
            if (filters.any("status", status -> status.equals(line.get("State")))
                    && (most <= 0 || lines.size() < most)) {
                lines.add(line);
            }
        }
        call.json(200, lines);
    }

    private boolean fits(Container container, Filters filters) throws DockerException, IOException {
        String name = container.vm().title();
        String image = container.image();
        String imageId = StoredImages.idOf(container.vm().folder());
        Instant created = container.vm().facts().created();
        for (String other : filters.values("before")) {
            if (!created.isBefore(containers.get(other).vm().facts().created())) {
                return false;
            }
        }
        for (String other : filters.values("since")) {
            if (!created.isAfter(containers.get(other).vm().facts().created())) {
                return false;
            }
        }
        int status = Views.status(container.vm().run());
        boolean ended = !container.vm().running() && container.vm().run() != null;
        List<String> networks = new ArrayList<>();
        if (!filters.values("network").isEmpty()) {
            container.networks().forEach(each -> networks.add(each.network()));
            Optional.ofNullable(container.builtInNetwork()).ifPresent(networks::add);
        }
        List<MountPoint> mounts = container.mounts();
        return filters.any(
                        "volume",
                        word ->
                                mounts.stream()
                                        .anyMatch(each ->
                                                word.equals(each.source())
                                                        || word.equals(each.target())))
                && filters.any("id", container.id()::startsWith)
                && filters.any("name", word -> NameFilters.container(word, name))
                && filters.any(
                        "ancestor",
                        word ->
                                word.equals(image)
                                        || (word + ":latest").equals(image)
                                        || word.equals(imageId)
                                        || word.matches("[0-9a-f]{4,64}")
                                                && imageId.startsWith("sha256:" + word))
                && filters.any("health", HealthRequest.status(container)::equals)
                && filters.any("exited", word -> ended && word.equals(String.valueOf(status)))
                && filters.any(
                        "network",
                        word ->
                                networks.contains(word)
                                        || networks.stream()
                                                .map(NetworkRoutes::id)
                                                .anyMatch(word::equals))
                && filters.labels(container.labels());
    }

    /** How they are in a list, with their sizes or without. */
    public static List<Map<String, @Nullable Object>> lines(
            Containers containers, List<Container> wanted, boolean sizes)
            throws DockerException, IOException {
        Map<String, Vms.Line> known = new HashMap<>();
        for (Vms.Line line : containers.vms().list(true)) {
            if (line.id() != null) {
                Vms.Line _ = known.put(line.id(), line);
            }
        }
        List<Map<String, @Nullable Object>> lines = new ArrayList<>();
        for (Container each : wanted) {
            if (known.containsKey(each.id())) {
                lines.add(Views.line(each, known.get(each.id())));
                if (sizes) {
                    DiskUsage.addTo(lines.getLast(), each, containers.images());
                }
            }
        }
        return lines;
    }

    private void inspect(HttpExchange call) throws DockerException, IOException {
        Container container = containers.get(call);
        Map<String, @Nullable Object> members =
                Views.whole(container, containers.vms().line(container.id()));
        if (call.flag("size")) {
            DiskUsage.addTo(members, container, containers.images());
        }
        call.json(200, members);
    }

    // ---- lives

    private void create(HttpExchange call) throws DockerException, IOException {
        Container made = containers.create(call.query("name"), new Fields(call.json()), call::warn);
        call.json(201, Map.of("Id", made.id(), "Warnings", call.warnings()));
    }

    private void start(HttpExchange call)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(call);
        if (container.active()) {
            call.nothing(304);
            return;
        }
        try {
            containers.start(container);
        } catch (CommandException e) {
            // 'docker run --rm' shows the error only once the container is gone.
            boolean startedByOther = e.code() == ErrorCode.CONFLICT && container.active();
            if (container.removes() && !startedByOther) {
                removeUnstarted(container);
            }
            throw e;
        }
        call.nothing(204);
    }

    private void removeUnstarted(Container container) throws IOException, InterruptedException {
        try {
            containers.remove(container, true);
            containers.removeVolumes(container);
        } catch (CommandException | DockerException e) {
            DebugLog.ended(ContainerRoutes.class, "a container with --rm that did not start", e);
        }
    }

    private void stop(HttpExchange call) throws DockerException, IOException, InterruptedException {
        Container container = containers.get(call);
        if (!container.active()) {
            call.nothing(304);
            return;
        }
        end(container, call);
        call.nothing(204);
    }

    private void restart(HttpExchange call)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(call);
        if (container.active()) {
            end(container, call);
        }
        containers.start(container);
        call.nothing(204);
    }

    /** Its own signal, then SIGKILL, then the plug: so that what it has written stays. */
    private void end(Container container, HttpExchange call)
            throws DockerException, IOException, InterruptedException {
        String wanted = call.query("signal");
        int signal =
                Signals.number(
                        wanted.isEmpty() ? container.config().text("StopSignal") : wanted,
                        Signals.TERM);
        Fields config = container.config();
        boolean own = config.members().get("StopTimeout") != null;
        long seconds = call.number("t", own ? config.number("StopTimeout") : Ends.PATIENCE_SECONDS);
        containers.vms().store().change(container.vm(), facts -> facts.wanted(false));
        if (!container.vm().running()) {
            return; // it was between two runs
        }
        if (seconds != 0 && signal(container, signal)) {
            if (Ends.await(container.vm(), seconds < 0 ? Integer.MAX_VALUE : seconds)) {
                return;
            }
        }
        if (!signal(container, Signals.KILL) || !Ends.await(container.vm(), KILLED_SECONDS)) {
            Ends.stop(containers.vms(), container.vm(), 0);
        }
    }

    /** Sends its program a signal; false if nobody hears it. */
    private boolean signal(Container container, int number) {
        try (ControlClient client = containers.vms().connect(container.id())) {
            Operations.ask(client, new Operation.Signal(number));
            return true;
        } catch (CommandException e) {
            return false;
        }
    }

    private void kill(HttpExchange call) throws DockerException, IOException, InterruptedException {
        Container container = containers.get(call);
        int number = Signals.number(call.query("signal"), Signals.KILL);
        if (!container.active()) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "cannot kill container: %s: container %s is not running"
                            .formatted(call.name("id"), container.id()));
        }
        if (!container.vm().running()) {
            containers.vms().store().change(container.vm(), facts -> facts.wanted(false));
        } else if (number == Signals.KILL) {
            containers.vms().store().change(container.vm(), facts -> facts.wanted(false));
            if (!signal(container, number) || !Ends.await(container.vm(), KILLED_SECONDS)) {
                Ends.stop(containers.vms(), container.vm(), 0);
            }
        } else if (!signal(container, number)) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "the program of %s takes no signals now.".formatted(container.vm().title()));
        }
        call.nothing(204);
    }

    /** Passes an operation without a result on to the VM. */
    private Routes.Answer asking(Operation<Operation.Done> operation) {
        return call -> {
            Container container = containers.get(call);
            if (!container.vm().running()) {
                throw new DockerException(
                        DockerException.CONFLICT,
                        "Container %s is not running".formatted(container.id()));
            }
            try (ControlClient client = containers.vms().connect(container.id())) {
                Operations.ask(client, operation);
            }
            call.nothing(204);
        };
    }

    /** The headers come at once: 'docker run' starts the container only then. */
    private void await(HttpExchange call)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(call);
        String condition = call.query("condition");
        long number = Containers.number(container.vm());
        boolean running = container.vm().running();
        long before =
                switch (condition) {
                    case "", "not-running" -> running ? number - 1 : Math.max(number - 1, -1);
                    case "next-exit", "removed" -> running ? number - 1 : number;
                    default ->
                            throw new DockerException(
                                    DockerException.BAD,
                                    "invalid condition: \"%s\"".formatted(condition));
                };
        boolean over = condition.matches("|not-running") && !running;
        int status = Views.status(container.vm().run());
        try (OutputStream out = call.stream("application/json");
                Closeable _ = call.interruptedWhenLeft()) {
            if (!over) {
                status = containers.awaitEnd(container.vm(), before);
                if (condition.equals("removed")) {
                    containers.awaitRemoval(container.vm());
                }
            }
            out.write(
                    (Json.write(Map.of("StatusCode", status)) + "\n")
                            .getBytes(StandardCharsets.UTF_8));
        }
    }

    private void rename(HttpExchange call) throws DockerException, IOException {
        Container container = containers.get(call);
        containers.vms().rename(container.id(), call.query("name").replaceFirst("^/", ""));
        call.nothing(204);
    }

    private void update(HttpExchange call) throws DockerException, IOException {
        ContainerUpdate.change(containers.vms(), containers.get(call), new Fields(call.json()));
        call.json(200, Map.of("Warnings", call.warnings()));
    }

    private void remove(HttpExchange call)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(call);
        containers.remove(container, call.flag("force"));
        if (call.flag("v") || container.removes()) {
            containers.removeVolumes(container);
        }
        call.nothing(204);
    }

    private void prune(HttpExchange call)
            throws DockerException, IOException, InterruptedException {
        Filters filters = Filters.of(call, "label", "label!", "until");
        Instant until = filters.until();
        List<String> done = new ArrayList<>();
        long reclaimed = 0;
        for (Container each : containers.list()) {
            if (!each.active()
                    && each.vm().facts().created().isBefore(until)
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
        call.json(200, Map.of("ContainersDeleted", done, "SpaceReclaimed", reclaimed));
    }
}
