package io.queztl.e2e.engine;

import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import tools.jackson.databind.JsonNode;

/** The steps that create, control and describe one container. */
record LifeSteps(Random random, Names names, String name) {
    /** A container has this name only within a step. */
    static final String RENAMED = "renamed";

    private static final String AWAIT =
            "for i in $(seq 3000); do %s && exit; usleep 20000; done; exit 1";

    private Step step(String kind, String detail, Step.Action action) {
        return new Step(kind, name, detail, false, action);
    }

    /** It may create a volume, and needs an image and a network. */
    Step create() {
        ContainerOptions options = new ContainerOptions(random, names, name);
        return new Step(
                "create",
                name,
                options.toString(),
                true,
                (engine, seen) ->
                        seen.status(
                                engine.ask(
                                        "POST /containers/create?name=" + name,
                                        "",
                                        options.body(engine))));
    }

    Step start() {
        return starting("start", "POST /containers/{id}/start");
    }

    Step restart() {
        Step.Action restart = starting("restart", "POST /containers/{id}/restart?t=60").action();
        return step(
                "restart",
                "",
                (engine, seen) -> {
                    // Podman's clean-up after the old run races with the new one, and may take its
                    // network.
                    if (engine.isOracle() && engine.state(name).equals("running")) {
                        engine.ask("POST /containers/{id}/stop?t=60", name);
                        engine.ask("POST /containers/{id}/wait", name);
                    }
                    restart.perform(engine, seen);
                });
    }

    private Step starting(String kind, String route) {
        return step(
                kind,
                "",
                (engine, seen) -> {
                    if (seen.status(engine.ask(route, name))) {
                        settle(engine, seen);
                    }
                });
    }

    /** Waits until a job has ended, or a server answers. */
    private void settle(Engine engine, Observation seen) throws IOException {
        if (engine.inspect(name).at("/Config/Labels/kind").asString("").equals("job")) {
            seen.members(engine.ask("POST /containers/{id}/wait", name).json(), "/StatusCode");
        } else {
            String get =
                    "wget -q -O /dev/null http://127.0.0.1:%d/".formatted(ContainerOptions.PORT);
            int status = engine.shell(name, AWAIT.formatted(get)).status();
            seen.put("serves", status);
            // Podman's clean-up after an earlier run has come late.
            if (engine.isOracle() && status != 0) {
                seen.ignoreAll();
            }
        }
    }

    Step stop() {
        return ending("stop", "POST /containers/{id}/stop?t=60");
    }

    Step kill() {
        String signal = Names.any(random, List.of("KILL", "SIGTERM", "3"));
        return ending("kill " + signal, "POST /containers/{id}/kill?signal=" + signal);
    }

    private Step ending(String kind, String route) {
        return step(
                kind,
                "",
                (engine, seen) -> {
                    String before = engine.state(name);
                    if (seen.status(engine.ask(route, name)) && before.matches("running|paused")) {
                        if (before.equals("paused")) {
                            // The signal would otherwise end the container during some later step.
                            engine.ask("POST /containers/{id}/unpause", name);
                        }
                        seen.members(
                                engine.ask("POST /containers/{id}/wait", name).json(),
                                "/StatusCode");
                    }
                });
    }

    Step signal() {
        return step(
                "kill USR1",
                "",
                (engine, seen) -> {
                    if (seen.status(engine.ask("POST /containers/{id}/kill?signal=USR1", name))) {
                        seen.put(
                                "handled",
                                engine.shell(name, AWAIT.formatted("rm /dev/shm/usr1")).status());
                    }
                });
    }

    Step pause() {
        return Step.request("pause", name, false, "POST /containers/{id}/pause");
    }

    Step unpause() {
        return Step.request("unpause", name, false, "POST /containers/{id}/unpause");
    }

    Step remove() {
        boolean force = random.nextBoolean();
        return step(
                force ? "rm -f" : "rm",
                "",
                (engine, seen) ->
                        seen.status(
                                engine.ask("DELETE /containers/{id}?v=1&force=" + force, name)));
    }

    /** Sends one request twice at once: exactly one has an effect. */
    Step race() {
        String action = Names.any(random, List.of("start", "stop?t=60", "pause"));
        return step(
                "twice " + action.replaceFirst("\\?.*", ""),
                "",
                (engine, seen) -> {
                    Callable<Reply> request =
                            () -> engine.ask("POST /containers/{id}/" + action, name);
                    Set<Integer> statuses = new TreeSet<>();
                    try (ExecutorService clients = Executors.newVirtualThreadPerTaskExecutor()) {
                        for (Future<Reply> reply : clients.invokeAll(List.of(request, request))) {
                            statuses.add(reply.get().status());
                        }
                    }
                    seen.put(Observation.STATUS, Collections.min(statuses));
                    if (action.equals("start")) {
                        seen.put("any error", Collections.max(statuses) >= 400);
                    }
                    if (action.equals("start") && statuses.contains(204)) {
                        settle(engine, seen);
                    }
                });
    }

    /** A name that has been free gets its owner back, since other containers know it by that. */
    Step rename() {
        String other = random.nextBoolean() ? RENAMED : Names.any(random, Names.CONTAINERS);
        return new Step(
                other.equals(name) ? "rename to its name" : "rename",
                name,
                other,
                true,
                (engine, seen) -> {
                    if (seen.status(
                            engine.ask("POST /containers/{id}/rename?name=" + other, name))) {
                        seen.members(engine.inspect(other), "/Name");
                        seen.put("old name", engine.state(name));
                        seen.put(
                                "back",
                                engine.ask("POST /containers/{id}/rename?name=" + name, other)
                                        .status());
                    }
                });
    }

    Step inspect() {
        return step(
                "inspect",
                "",
                (engine, seen) -> {
                    Reply reply = engine.ask("GET /containers/{id}/json", name);
                    if (!seen.status(reply)) {
                        return;
                    }
                    JsonNode json = reply.json();
                    seen.members(
                            json,
                            "/Name",
                            "/Path",
                            "/State/Running",
                            "/State/Paused",
                            "/State/ExitCode",
                            "/State/OOMKilled",
                            "/RestartCount",
                            "/Config/Cmd",
                            "/Config/User",
                            "/Config/Tty",
                            "/Config/Image",
                            "/Config/Labels/kind",
                            "/HostConfig/Memory",
                            "/HostConfig/NanoCpus",
                            "/HostConfig/ReadonlyRootfs",
                            "/HostConfig/GroupAdd",
                            "/HostConfig/ExtraHosts",
                            "/HostConfig/DnsSearch");
                    seen.put("has a process", json.at("/State/Pid").asLong(0) > 0);
                    seen.put(
                            "has started",
                            !json.at("/State/StartedAt").asString("").startsWith("0001"));
                    for (JsonNode variable : json.at("/Config/Env")) {
                        if (variable.asString("").matches("(A|B|IMAGE|PATH)=.*")) {
                            seen.put("variable " + variable.asString(""), "set");
                        }
                    }
                    for (JsonNode mount : json.path("Mounts")) {
                        seen.put(
                                "mount " + mount.path("Destination").asString(""),
                                mount.path("Type") + " " + mount.path("RW"));
                    }
                    for (Map.Entry<String, JsonNode> endpoint :
                            json.at("/NetworkSettings/Networks").properties()) {
                        if (Names.NETWORKS.contains(endpoint.getKey())) {
                            seen.put(
                                    "address in " + endpoint.getKey(),
                                    !endpoint.getValue().path("IPAddress").asString("").isEmpty());
                        }
                    }
                    if (json.at("/State/Running").asBoolean(false)) {
                        seen.put("published", InsideSteps.publishedPort(json) > 0);
                    }
                });
    }

    Step logs() {
        String query =
                Names.any(random, List.of("stdout=1", "stderr=1", "stdout=1&stderr=1", "stdout=0"));
        return step(
                "logs",
                query,
                (engine, seen) -> {
                    Reply reply = engine.ask("GET /containers/{id}/logs?" + query, name);
                    if (seen.status(reply)) {
                        seen.put("output", reply.stream(1));
                        seen.put("errors", reply.stream(2));
                    }
                });
    }

    Step top() {
        return step(
                "top",
                "",
                (engine, seen) -> {
                    Reply reply = engine.ask("GET /containers/{id}/top", name);
                    if (seen.status(reply)) {
                        seen.put("has processes", !reply.json().path("Processes").isEmpty());
                    }
                });
    }

    Step statistics() {
        return step(
                "stats",
                "",
                (engine, seen) -> {
                    Reply reply =
                            engine.ask("GET /containers/{id}/stats?stream=0&one-shot=1", name);
                    if (seen.status(reply) && engine.state(name).equals("running")) {
                        seen.put(
                                "uses memory",
                                reply.json().at("/memory_stats/usage").asLong(0) > 0);
                    }
                });
    }
}
