package io.queztl.e2e.engine;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import tools.jackson.databind.JsonNode;

/** The steps on volumes, networks and images, and the lists. None runs beside another step. */
record ObjectSteps(Random random, Names names) {
    private static Step step(String kind, String subject, Object detail, Step.Action action) {
        return new Step(kind, subject, detail.toString(), true, action);
    }

    Step any() {
        String volume = Names.any(random, Names.VOLUMES);
        String network = Names.any(random, Names.NETWORKS);
        String image = Names.any(random, names.images());
        return switch (random.nextInt(14)) {
            case 0 -> createVolume(volume);
            case 1 -> Step.request("volume rm", volume, true, "DELETE /volumes/{name}");
            case 2 -> step("volume ls", "", "", ObjectSteps::listVolumes);
            case 3 -> createNetwork(network);
            case 5 -> removeNetwork(network);
            case 6 ->
                    step(
                            "network inspect",
                            network,
                            "",
                            (engine, seen) -> inspectNetwork(engine, seen, network));
            case 7 -> build(image);
            case 8 ->
                    step(
                            "image inspect",
                            image,
                            "",
                            (engine, seen) -> describeImage(engine, seen, image));
            case 9 ->
                    Step.request(
                            "tag",
                            names.base(),
                            true,
                            "POST /images/{name}/tag?repo=" + image.replace(":", "&tag="));
            case 10 ->
                    step(
                            "info",
                            "",
                            "",
                            (engine, seen) ->
                                    seen.members(
                                            engine.ask("GET /info", "").json(),
                                            "/Containers",
                                            "/ContainersRunning",
                                            "/ContainersPaused",
                                            "/NCPU",
                                            "/OSType"));
            case 11 -> prune();
            default -> list();
        };
    }

    private Step createVolume(String volume) {
        Map<String, Object> body =
                Map.of("Name", volume, "Labels", Map.of("group", "g" + random.nextInt(2)));
        return step(
                "volume create",
                volume,
                body,
                (engine, seen) -> {
                    Reply reply = engine.ask("POST /volumes/create", "", body);
                    if (seen.status(reply)) {
                        seen.members(
                                engine.ask("GET /volumes/{name}", volume).json(),
                                "/Name",
                                "/Driver",
                                "/Scope",
                                "/Labels");
                    }
                });
    }

    private static void listVolumes(Engine engine, Observation seen) throws IOException {
        for (String query :
                List.of(
                        "",
                        Engine.filter("dangling", "true"),
                        Engine.filter("label", "group=g0"))) {
            List<String> all =
                    engine.ask("GET /volumes?" + query, "").json().findValuesAsString("Name");
            seen.put(
                    "named " + query,
                    all.stream().filter(Names.VOLUMES::contains).sorted().toList());
            seen.put("all " + query, all.size());
        }
    }

    Step createNetwork(String network) {
        Map<String, Object> body =
                new TreeMap<>(
                        Map.of(
                                "Name",
                                network,
                                "CheckDuplicate",
                                true,
                                "Labels",
                                Map.of("group", "g" + random.nextInt(2))));
        if (random.nextInt(3) == 0) {
            String prefix = "10.12%d.0.".formatted(Names.NETWORKS.indexOf(network));
            body.put(
                    "IPAM",
                    Map.of(
                            "Driver",
                            "default",
                            "Config",
                            List.of(Map.of("Subnet", prefix + "0/24", "Gateway", prefix + "1"))));
        }
        return step(
                "network create",
                network,
                body,
                (engine, seen) -> seen.status(engine.ask("POST /networks/create", "", body)));
    }

    /** Most containers need a network, so a new one takes its place. */
    private Step removeNetwork(String network) {
        Step.Action create = createNetwork(network).action();
        return step(
                "network rm",
                network,
                "",
                (engine, seen) -> {
                    if (seen.status(engine.ask("DELETE /networks/{id}", network))) {
                        seen.put("afterwards", engine.ask("GET /networks/{id}", network).status());
                        create.perform(engine, new Observation());
                    }
                });
    }

    private static void inspectNetwork(Engine engine, Observation seen, String network)
            throws IOException {
        Reply reply = engine.ask("GET /networks/{id}", network);
        if (seen.status(reply)) {
            seen.members(
                    reply.json(),
                    "/Name",
                    "/Driver",
                    "/Scope",
                    "/Internal",
                    "/EnableIPv6",
                    "/Labels");
            for (String member : reply.json().path("Containers").findValuesAsString("Name")) {
                // Podman also lists those that are not running.
                if (engine.state(member).matches("running|paused")) {
                    seen.put("member " + member, "listed");
                }
            }
            String subnet = reply.json().at("/IPAM/Config/0/Subnet").asString("");
            seen.put("subnet", subnet.startsWith("10.12") ? subnet : "any");
        }
    }

    Step connect(String container) {
        String action = random.nextInt(3) == 0 ? "disconnect" : "connect";
        String network = Names.any(random, Names.NETWORKS);
        return step(
                action,
                container,
                network,
                (engine, seen) -> {
                    JsonNode before = engine.inspect(container);
                    boolean member = before.at("/NetworkSettings/Networks").has(network);
                    seen.put("is a member", member);
                    seen.circumstance(member ? "a member" : outsider(before));
                    // For a stopped member, Docker replaces the aliases, and podman keeps them.
                    List<String> aliases =
                            before.at("/NetworkSettings/Networks/" + network + "/Aliases")
                                    .valueStream()
                                    .map(JsonNode::asString)
                                    .filter(alias -> alias.startsWith("alias-"))
                                    .toList();
                    seen.status(
                            engine.ask(
                                    "POST /networks/{id}/" + action,
                                    network,
                                    aliases.isEmpty() || action.equals("disconnect")
                                            ? Map.of("Container", container)
                                            : Map.of(
                                                    "Container",
                                                    container,
                                                    "EndpointConfig",
                                                    Map.of("Aliases", aliases))));
                });
    }

    /** Describes a container that is not in the step's network. */
    private static String outsider(JsonNode container) {
        if (container.at("/HostConfig/NetworkMode").asString("").equals("none")) {
            return "without networks";
        }
        JsonNode networks = container.at("/NetworkSettings/Networks");
        return networks.isObject() && networks.isEmpty() ? "left all networks" : "no member";
    }

    private Step build(String image) {
        List<String> lines = new ArrayList<>(List.of("FROM " + names.base()));
        for (int i = 0; i < 3; i++) {
            lines.add(
                    Names.any(
                            random,
                            List.of(
                                    "ENV IMAGE=built B=2",
                                    "COPY --chown=app file /data/built",
                                    "WORKDIR /www",
                                    "RUN echo ran >/tmp/ran",
                                    "LABEL built=yes",
                                    "VOLUME /vol",
                                    "EXPOSE 8080",
                                    "USER app")));
        }
        byte[] context =
                new Archive()
                        .add("Dockerfile", 0644, 0, String.join("\n", lines))
                        .add("file", 0640, 0, "built")
                        .finish();
        return step(
                "build",
                image,
                lines,
                (engine, seen) -> {
                    String old =
                            engine.ask("GET /images/{name}/json", image)
                                    .json()
                                    .path("Id")
                                    .asString("");
                    Reply reply = engine.ask("POST /build?rm=1&t=" + image, "", context);
                    boolean fails = reply.text().contains("\"error\"");
                    seen.put("fails", fails);
                    if (seen.status(reply)) {
                        describeImage(engine, seen, image);
                    }
                    if (!fails) {
                        JsonNode history = engine.ask("GET /images/{name}/history", image).json();
                        seen.put(
                                "steps with files",
                                history.valueStream()
                                        .filter(each -> each.path("Size").asLong(0) > 0)
                                        .map(each -> each.path("CreatedBy").asString(""))
                                        .filter(step -> step.matches("(?s).*(COPY|echo ran).*"))
                                        .map(step -> step.contains("COPY") ? "COPY" : "RUN")
                                        .toList());
                        seen.put(
                                "layers",
                                engine.ask("GET /images/{name}/json", image)
                                        .json()
                                        .at("/RootFS/Layers")
                                        .size());
                    }
                    if (!old.isEmpty()) {
                        seen.put(
                                "the tag's former image",
                                engine.ask("GET /images/{name}/json", old).status());
                    }
                });
    }

    static void describeImage(Engine engine, Observation seen, String image) throws IOException {
        Reply reply = engine.ask("GET /images/{name}/json", image);
        seen.put("image", reply.status());
        seen.members(
                reply.json(),
                "/Os",
                "/Architecture",
                "/Config/User",
                "/Config/Cmd",
                "/Config/Labels/built",
                "/Config/Labels/kind");
    }

    private Step prune() {
        String group = "group=g" + random.nextInt(2);
        return step(
                "container prune",
                "",
                group,
                (engine, seen) -> {
                    Reply reply =
                            engine.ask(
                                    "POST /containers/prune?" + Engine.filter("label", group), "");
                    seen.status(reply);
                    seen.put("deleted", reply.json().path("ContainersDeleted").size());
                });
    }

    private Step list() {
        String query =
                Names.any(
                        random,
                        List.of(
                                "all=0",
                                "all=1",
                                "all=1&" + Engine.filter("label", "group=g1"),
                                "all=1&" + Engine.filter("status", "exited"),
                                "all=1&" + Engine.filter("status", "paused"),
                                "all=1&" + Engine.filter("name", "s[01]"),
                                "all=1&" + Engine.filter("volume", "v0"),
                                "all=1&" + Engine.filter("exited", "3"),
                                "limit=1"));
        return step(
                "ps",
                "",
                query,
                (engine, seen) -> {
                    Reply reply = engine.ask("GET /containers/json?" + query, "");
                    if (seen.status(reply)) {
                        for (JsonNode each : reply.json()) {
                            seen.put(
                                    "entry " + each.at("/Names/0").asString(""),
                                    each.path("State").asString("").replace("stopped", "exited")
                                            + " "
                                            + each.at("/Labels/kind"));
                        }
                    }
                });
    }
}
