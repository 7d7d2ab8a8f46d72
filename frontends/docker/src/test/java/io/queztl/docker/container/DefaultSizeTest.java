package io.queztl.docker.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.files.Home;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DefaultSizeTest {
    private static DefaultSize of(String value) {
        return DefaultSize.of(
                new Home(Map.of("HOME", "/nonexistent", DefaultSize.VARIABLE, value)));
    }

    @Test
    void variable_changesTheDefaults_orIsRefused() {
        assertThat(of("memory=256M,cpus=3,disk=50G"))
                .isEqualTo(new DefaultSize(256L << 20, 3, 50L << 30));
        assertThat(of("memory=9T").memoryBytes()).isEqualTo(of("").memoryBytes());
        for (String value :
                List.of(
                        "4G",
                        "cpus=0",
                        "cpus=9999",
                        "memory=1M",
                        "disk=much",
                        "disk=9T",
                        "cpus=1,")) {
            assertThatThrownBy(() -> of(value)).hasMessageContaining(DefaultSize.VARIABLE);
        }
    }
}
