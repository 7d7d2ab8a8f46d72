package io.queztl.docker;

import io.queztl.base.files.Home;
import io.queztl.docker.cluster.ClusterEngines;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.Routes;
import io.queztl.node.LocalNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** The parts of an engine whose folders are in the module's build folder. It starts no VM. */
public final class TestEngine {
    private TestEngine() {}

    public static Home home() {
        try {
            Path root = Files.createDirectories(Path.of("target", "engine").toAbsolutePath());
            return new Home(
                    Map.of(
                            "XDG_DATA_HOME",
                            root.resolve("data").toString(),
                            "XDG_CACHE_HOME",
                            root.resolve("cache").toString(),
                            "XDG_RUNTIME_DIR",
                            root.toString()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static Containers containers() {
        LocalNode node = new LocalNode(home());
        return new Containers(node, ClusterEngines.none(node), Path.of("unused"));
    }

    public static Routes routes() {
        return DockerService.routes(new LocalNode(home()));
    }
}
