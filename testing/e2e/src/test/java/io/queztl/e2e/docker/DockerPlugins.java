package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** buildx and a current Compose, which {@code ./dev deps} provides. */
public final class DockerPlugins {
    /** conda-forge's buildx reports no version, and its clients then take it for too old. */
    private static final String PLUGIN =
            """
            #!/bin/sh
            [ "$1" = docker-cli-plugin-metadata ] || [ "$2" = version ] || exec '%1$s' "$@"
            '%1$s' "$@" | sed 's/v0.0.0+unknown/v0.17.0/'
            """;

    private DockerPlugins() {}

    /** Gives them to the client of a {@link DockerFixture} with this folder. */
    public static void install(Path folder) throws IOException {
        Path plugins = Files.createDirectories(folder.resolve("config/cli-plugins"));
        for (String name : List.of("docker-buildx", "docker-compose")) {
            Path program = Launcher.ROOT.resolve("target/docker-plugins/bin").resolve(name);
            Prerequisites.require(Files.exists(program), name + " is not installed");
            Path plugin = Files.writeString(plugins.resolve(name), PLUGIN.formatted(program));
            assertThat(plugin.toFile().setExecutable(true)).isTrue();
        }
    }
}
