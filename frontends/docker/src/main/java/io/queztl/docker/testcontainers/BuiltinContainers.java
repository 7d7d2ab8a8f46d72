package io.queztl.docker.testcontainers;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.buildx.BuildxRoutes;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.container.UnstoredContainers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The helper containers of Testcontainers and buildx, which the engine implements itself: Ryuk
 * would cost a VM, sshd could not work in one, and BuildKit would run in one VM with a cache of its
 * own. They last no longer than the daemon.
 */
public final class BuiltinContainers implements UnstoredContainers {
    private static final Pattern PATH =
            Pattern.compile("/(containers|exec|networks)/([^/]+)(?:/([a-z/]+))?");
    private static final int ID_BYTES = 32;

    private final Containers containers;
    private final BuildxRoutes buildx;
    private final Map<String, BuiltinContainer> all = new ConcurrentHashMap<>();
    private final ExposedHostPorts hostPorts;

    /** Adds them to an engine's containers. */
    public BuiltinContainers(Containers containers, BuildxRoutes buildx) {
        this.containers = containers;
        this.buildx = buildx;
        hostPorts = new ExposedHostPorts(containers, all.values());
        containers.onStarted(hostPorts::send);
        containers.include(this);
    }

    /** Whether any of them listens. buildx creates its container again when that is gone. */
    public boolean needed() {
        return all.values().stream().anyMatch(each -> each.state().port() != 0);
    }

    @Override
    public List<Listed> list() {
        return all.values().stream()
                .sorted(Comparator.comparing(BuiltinContainer::created).reversed())
                .map(each -> new BuiltinViews(each, containers.networks()).listed())
                .toList();
    }

    @Override
    public List<String> prune(Filters filters) throws DockerException {
        return removeStopped(filters.until(), filters::labels);
    }

    private List<String> removeStopped(Instant until, Predicate<Map<String, String>> labels) {
        List<String> ids = new ArrayList<>();
        for (BuiltinContainer each : all.values()) {
            if (!each.state().isActive()
                    && each.created().isBefore(until)
                    && labels.test(each.labels())) {
                each.remove();
                ids.add(each.id());
            }
        }
        return ids;
    }

    /**
     * Handles a request if it concerns a built-in container or its image.
     *
     * @param path without the version
     */
    public boolean answer(HttpExchange exchange, String path)
            throws DockerException, IOException, InterruptedException {
        if (path.startsWith("/images/")) {
            return BuiltinImage.answer(exchange, path);
        }
        if (exchange.method().equals("POST") && path.equals("/containers/create")) {
            return create(exchange);
        }
        if (path.equals("/commit") && find(exchange.query("container")) != null) {
            throw BuiltinRequest.unsupported("commit");
        }
        Matcher asked = PATH.matcher(path);
        if (all.isEmpty() || !asked.matches()) {
            return false;
        }
        String word = asked.group(2);
        String action = Objects.requireNonNullElse(asked.group(3), "");
        if (asked.group(1).equals("networks")) {
            return network(exchange, word, action);
        }
        boolean exec = asked.group(1).equals("exec");
        if (!((exec ? all.get(BuiltinExec.containerOf(word)) : find(word))
                        instanceof BuiltinContainer container)
                || (action.isEmpty() && !exchange.method().equals("DELETE"))) {
            return false;
        }
        if (exec) {
            new BuiltinExec(exchange, container).answer(word, action);
        } else if (action.equals("exec")) {
            new BuiltinExec(exchange, container).create();
        } else if (action.equals("rename")) {
            rename(container, exchange.query("name"));
            exchange.empty(204);
        } else {
            new BuiltinRequest(exchange, container, containers.networks()).answer(action);
        }
        return true;
    }

    private @Nullable BuiltinContainer find(String word) {
        for (BuiltinContainer each : all.values()) {
            if (each.name().equals(word)
                    || (word.length() >= 4
                            && each.id().startsWith(word)
                            && containers.find(word) == null)) {
                return each;
            }
        }
        return null;
    }

    /**
     * Processes of one test run create its Ryuk at once, and all but one must find the name taken.
     */
    private synchronized void add(HttpExchange exchange, BuiltinImage image, JsonObject body)
            throws DockerException, IOException {
        byte[] random = new byte[ID_BYTES];
        RandomGenerator.of("SecureRandom").nextBytes(random);
        String id = HexFormat.of().formatHex(random);
        String name =
                exchange.query("name").isEmpty()
                        ? "testcontainers-" + Container.shortId(id)
                        : freeName(exchange.query("name"));
        Engine engine = new Engine();
        BuiltinContainer container = new BuiltinContainer(id, name, image, body, engine);
        if (image == BuiltinImage.SSHD && container.variable("PASSWORD").isEmpty()) {
            throw DockerException.invalid(
                    "cannot create the built-in testcontainers/sshd: it needs the variable PASSWORD.");
        }
        if (image == BuiltinImage.BUILDKIT && !name.startsWith("buildx_buildkit_")) {
            throw DockerException.invalid(
                    "cannot create a container of %s: the engine stands in for it only under 'docker buildx create'; name another tag."
                            .formatted(body.text("Image")));
        }
        if (image == BuiltinImage.RYUK) {
            Reaper.Timeouts _ = Reaper.Timeouts.of(container);
        }
        JsonObject bindings = body.object("HostConfig").object("PortBindings");
        if (bindings.names().stream()
                .flatMap(port -> bindings.objects(port).stream())
                .anyMatch(each -> !each.text("HostPort").matches("0?"))) {
            exchange.warn(
                    "--publish (HostPort) is not applied: a built-in container listens on a free port; ask 'docker port' for it.");
        }
        all.put(id, container);
        engine.report(container, "create");
        exchange.json(201, Map.of("Id", id, "Warnings", exchange.warnings()));
    }

    private boolean create(HttpExchange exchange) throws DockerException, IOException {
        JsonObject body = new JsonObject(exchange.json());
        if (!(BuiltinImage.of(body.text("Image")) instanceof BuiltinImage image)) {
            return false;
        }
        removeStopped(Instant.now().minus(BuiltinContainer.REMEMBERED), _ -> true);
        add(exchange, image, body);
        return true;
    }

    private synchronized void rename(BuiltinContainer container, String name)
            throws DockerException, IOException {
        container.rename(freeName(name));
    }

    private String freeName(String requested) throws DockerException, IOException {
        String name = requested.replaceFirst("^/", "");
        if (!name.matches("[a-zA-Z0-9][a-zA-Z0-9_.-]*")) {
            throw DockerException.invalid(
                    "Invalid container name (%s), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed"
                            .formatted(name));
        }
        containers.requireFree(name);
        return name;
    }

    /** Serves sshd's own network, and the connection of a built-in container to any other. */
    private boolean network(HttpExchange exchange, String word, String action)
            throws DockerException, IOException {
        boolean connects = action.matches("connect|disconnect");
        if (all.get(word) instanceof BuiltinContainer owner
                && (connects || exchange.method().equals("GET"))) {
            if (connects) {
                exchange.empty(200);
            } else {
                exchange.json(
                        200,
                        Map.of("Id", owner.id(), "Name", owner.name(), "Containers", Map.of()));
            }
            return true;
        }
        if (!connects
                || !(find(new JsonObject(exchange.json()).text("Container"))
                        instanceof BuiltinContainer container)) {
            return false;
        }
        NetworkInfo network =
                word.equals("bridge") ? NetworkInfo.DEFAULT : containers.networks().get(word);
        container.networks().removeAll(List.of(network.name(), network.id()));
        if (action.equals("connect")) {
            container.networks().add(network.name());
        }
        exchange.empty(200);
        return true;
    }

    private final class Engine implements BuiltinContainer.Engine {
        @Override
        public BuiltinService newService(BuiltinContainer container) {
            return switch (container.image()) {
                case RYUK ->
                        new Reaper(
                                containers,
                                container.name(),
                                Reaper.Timeouts.of(container),
                                this::removeForwarders);
                case SSHD ->
                        new PortForwarder(container.variable("PASSWORD"), hostPorts::sendToAll);
                case BUILDKIT -> new BuildKit(buildx, container);
            };
        }

        private void removeForwarders(Map<String, String> labels) {
            for (BuiltinContainer each : all.values()) {
                if (each.image() == BuiltinImage.SSHD
                        && each.labels().entrySet().containsAll(labels.entrySet())) {
                    each.remove();
                }
            }
        }

        @Override
        public void report(BuiltinContainer container, String action) {
            Map<String, String> attributes = new LinkedHashMap<>(container.labels());
            attributes.put("image", container.request().text("Image"));
            attributes.put("name", container.name());
            if (action.equals("die")) {
                attributes.put("exitCode", String.valueOf(container.state().exitStatus()));
            } else if (action.equals("destroy")) {
                all.remove(container.id());
            }
            containers.events().store("container", action, container.id(), attributes);
        }
    }
}
