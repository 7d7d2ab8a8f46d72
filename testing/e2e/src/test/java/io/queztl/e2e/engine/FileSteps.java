package io.queztl.e2e.engine;

import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Random;
import tools.jackson.databind.JsonNode;

/** The steps that write and read the files of one container. */
record FileSteps(Random random, Names names, String name) {
    /** Other files are the engines' own. */
    private static final String COMPARED = "/?(data|www)(/.*)?";

    /** The mode of a symbolic link in Docker's API. */
    private static final String LINK_MODE = String.valueOf(1 << 27 | 0777);

    private String folder() {
        return Names.any(random, List.of("/data", "/data", "/vol"));
    }

    private String file() {
        return "f" + random.nextInt(3);
    }

    private Step step(String kind, String path, String detail, Step.Action action) {
        boolean volume = path.startsWith("/vol");
        return new Step(
                kind,
                name,
                path + " " + detail,
                volume,
                (engine, seen) -> {
                    if (volume
                            && engine.state(name).equals("created")
                            && engine.inspect(name)
                                    .path("Mounts")
                                    .findValuesAsString("Destination")
                                    .contains("/vol")) {
                        // Docker fills a volume when the container is created, and podman when it
                        // starts.
                        seen.circumstance("before podman fills it");
                        seen.ignoreAll();
                    }
                    action.perform(engine, seen);
                });
    }

    Step write() {
        String folder = folder();
        String script =
                Names.any(
                                random,
                                List.of(
                                        "echo w%2$d >%1$s",
                                        "echo a%2$d >>%1$s",
                                        "rm -r %1$s",
                                        "mkdir %1$s",
                                        "chmod 4750 %1$s",
                                        "chown 7:8 %1$s",
                                        "ln -s seed %1$s",
                                        "mv seed %1$s"))
                        .formatted(file(), random.nextInt(100));
        return step(
                "write",
                folder,
                script,
                (engine, seen) ->
                        seen.lines(
                                engine.shell(
                                        name,
                                        "cd %s && (%s) 2>/dev/null; echo done=$?"
                                                .formatted(folder, script))));
    }

    Step read() {
        String folder = folder();
        return step(
                "read",
                folder,
                "",
                (engine, seen) ->
                        seen.lines(
                                engine.shell(
                                        name,
                                        """
                                        find %s | while read -r each; do
                                            echo "$each=$(stat -c '%%A %%u:%%g' $each) $(readlink $each || cat $each 2>/dev/null | xargs)"
                                        done
                                        """
                                                .formatted(folder))));
    }

    Step copyIn() {
        String folder =
                random.nextInt(8) == 0
                        ? Names.any(random, List.of("/missing", "/www/index.html"))
                        : folder();
        String file = "copied" + random.nextInt(2);
        int owner = Names.any(random, List.of(0, 1000, 1234));
        Archive archive = new Archive();
        if (random.nextInt(3) == 0) {
            archive.add("tree/", 0750, owner, "")
                    .add("tree/" + file, 0600, owner, "inner")
                    .link("tree/link", file);
        } else {
            archive.add(
                    file, Names.any(random, List.of(0644, 0755)), owner, "c" + random.nextInt(100));
        }
        byte[] bytes = archive.finish();
        return step(
                "cp to " + folder,
                folder,
                file + " of " + owner,
                (engine, seen) -> {
                    JsonNode host = engine.inspect(name).path("HostConfig");
                    if (host.path("ReadonlyRootfs").asBoolean(false)
                            || host.path("Binds").toString().contains(folder + ":ro")) {
                        seen.circumstance("read-only");
                    }
                    seen.status(
                            engine.ask(
                                    "PUT /containers/{id}/archive?copyUIDGID=false&path=" + folder,
                                    name,
                                    bytes));
                });
    }

    Step copyOut() {
        String path =
                folder()
                        + Names.any(
                                random,
                                List.of("", "", "/seed", "/" + file(), "/copied0", "/tree"));
        return step(
                "cp from",
                path,
                "",
                (engine, seen) -> {
                    Reply reply = engine.ask("GET /containers/{id}/archive?path=" + path, name);
                    if (seen.status(reply)) {
                        // Podman gives all files to the container's user.
                        Archive.list(reply.body(), ".*", false, seen);
                        seen.members(
                                Reply.JSON.readTree(
                                        Base64.getDecoder()
                                                .decode(
                                                        reply.header("x-docker-container-path-stat")
                                                                .replace('-', '+')
                                                                .replace('_', '/'))),
                                "/name",
                                "/mode");
                        if (seen.get("mode").equals(LINK_MODE)) {
                            seen.circumstance("a link");
                        }
                    }
                });
    }

    Step export() {
        return step(
                "export",
                "/",
                "",
                (engine, seen) -> {
                    Reply reply = engine.ask("GET /containers/{id}/export", name);
                    if (seen.status(reply)) {
                        Archive.list(reply.body(), COMPARED, true, seen);
                    }
                });
    }

    Step diff() {
        return step(
                "diff",
                "/",
                "",
                (engine, seen) -> {
                    Reply reply = engine.ask("GET /containers/{id}/changes", name);
                    if (seen.status(reply)) {
                        // Podman compares with no image at all once another is made from the
                        // container's.
                        if (engine.isOracle() && reply.text().contains("/www/index.html")) {
                            seen.ignoreAll();
                        }
                        for (JsonNode change : reply.json()) {
                            if (change.path("Path").asString("").matches(COMPARED)) {
                                seen.put(
                                        "change of " + change.path("Path").asString(""),
                                        change.path("Kind"));
                            }
                        }
                    }
                });
    }

    Step commit() {
        String image = Names.any(random, names.images());
        return new Step(
                "commit",
                name,
                image,
                true,
                (engine, seen) -> {
                    String query =
                            "container=%s&repo=%s".formatted(name, image.replace(":", "&tag="));
                    if (seen.status(engine.ask("POST /commit?" + query, "", Map.of()))) {
                        ObjectSteps.describeImage(engine, seen, image);
                    }
                });
    }
}
