package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.devices.GpuTest;
import io.queztl.testkit.LongTest;
import org.junit.jupiter.api.Test;

/** {@code docker run --gpus}. */
@LongTest
class DockerGpuTest extends DockerFixture {
    @Test
    void container_computes() throws Exception {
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
    }
}
