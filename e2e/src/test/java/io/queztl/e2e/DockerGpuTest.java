package io.queztl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.queztl.testkit.LongTest;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** {@code docker run --gpus}. */
@LongTest
class DockerGpuTest extends DockerFixture {
    @Test
    void container_computes() throws Exception {
        HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
        String image = "127.0.0.1:%d/gpu:1".formatted(registry.getAddress().getPort());
        try {
            String files = GpuTest.program(folder) + ":/p";
            assertThat(
                            done(
                                    "run",
                                    "--rm",
                                    "--gpus",
                                    "all",
                                    "-v",
                                    files,
                                    image,
                                    "sh",
                                    "-c",
                                    ": >/stop; " + GpuTest.COMPUTE))
                    .contains("Queztl GPU simulator", "all right");
            assertThat(docker("", "run", "--gpus", "2", image).err()).contains("at most one GPU");
            assertThat(docker("", "run", "--gpus", "capabilities=video", image).err())
                    .contains("use --gpus all");
        } finally {
            docker("", "rmi", "-f", image);
            registry.stop(0);
        }
    }
}
