package io.queztl.guests.oci;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.ImageOverrides;
import java.io.IOException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ContainerStartTest {
    @ParameterizedTest
    @CsvSource({"SIGQUIT,3", "'',15", "$(reboot),15"})
    void stopSignalOfAnImage_reachesTheGuestAsANumber(String signal, int number)
            throws IOException {
        String document = "{\"config\":{\"StopSignal\":\"%s\"}}".formatted(signal);
        ImageConfig config =
                ImageOverrides.NONE.applyTo(ImageConfig.parse(document.getBytes(UTF_8)));
        assertThat(ContainerStart.later(config, "box", "").command())
                .contains("\nSTOP_SIGNAL=" + number + "\n");
    }
}
