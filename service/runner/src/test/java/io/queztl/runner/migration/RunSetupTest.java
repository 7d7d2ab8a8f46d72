package io.queztl.runner.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.control.Operation;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.images.disk.ImageFormat;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A running VM sends this to a newer Queztl when it is upgraded. */
class RunSetupTest {
    private static final String FIRST_VERSION =
            """
            {"name":"web","folder":"/vms/0123","spec":"{}",
             "disks":[{"origin":"created","backing":"/vms/0123/base","backingFormat":"raw"},{"origin":"seed"}],
             "accelerator":"auto","size":{"cpus":1,"maxCpus":2,"memoryBytes":3,"maxMemoryBytes":4},
             "uptimeMillis":5,"clockOffsetNanos":6,"agent":true,"output":true}
            """;

    @Test
    void setupOfTheFirstVersion_isReadWithEveryMember() throws IOException {
        RunSetup expected =
                new RunSetup(
                        "web",
                        "/vms/0123",
                        "{}",
                        List.of(
                                new RunSetup.Disk(
                                        RunSetup.Origin.CREATED, "/vms/0123/base", ImageFormat.RAW),
                                new RunSetup.Disk(RunSetup.Origin.SEED, null, null)),
                        AcceleratorChoice.AUTO,
                        new Operation.SizeState(1, 2, 3, 4),
                        5,
                        6,
                        true,
                        true);

        assertThat(RunSetup.decode(FIRST_VERSION.getBytes(StandardCharsets.UTF_8)))
                .isEqualTo(expected);
        assertThat(RunSetup.decode(expected.encode())).isEqualTo(expected);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "[]", "{", "{\"name\":7}"})
    void invalidSetup_isRefused(String text) {
        assertThatThrownBy(() -> RunSetup.decode(text.getBytes(StandardCharsets.UTF_8)))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("the source's description");
    }
}
