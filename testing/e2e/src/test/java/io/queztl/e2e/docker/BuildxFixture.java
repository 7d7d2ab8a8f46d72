package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;

/** Docker's client with its buildx and Compose plugins, in the folder of a build's context. */
abstract class BuildxFixture extends DockerFixture {
    Path context = Path.of("");

    @BeforeEach
    void installPlugins() throws IOException {
        context = Files.createDirectory(folder.resolve("context"));
        DockerPlugins.install(folder);
    }

    @Override
    public ProcessBuilder builder(String... arguments) {
        // The fixture runs the client before the context exists.
        ProcessBuilder builder =
                classic(arguments)
                        .directory(
                                Files.exists(folder.resolve("context")) ? context.toFile() : null);
        builder.environment().remove("DOCKER_BUILDKIT");
        return builder;
    }

    /** The client with {@code DOCKER_BUILDKIT=0}. */
    ProcessBuilder classic(String... arguments) {
        return super.builder(arguments);
    }

    Path write(String path, String text) throws IOException {
        Files.createDirectories(context.resolve(path).getParent());
        return Files.writeString(context.resolve(path), text.replace("IMAGE", image));
    }

    /** The progress of a command that must succeed. */
    String progress(String line) throws Exception {
        Queztl.Result result = docker("", line.split(" "));
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out() + result.err();
    }

    SavedImage saved(String name) throws Exception {
        Path archive = folder.resolve("saved.tar");
        done("save", "-o", archive.toString(), name);
        return new SavedImage(archive, 07777);
    }

    String inspect(String name, String format) throws Exception {
        return done("image", "inspect", "-f", format, name).strip();
    }
}
