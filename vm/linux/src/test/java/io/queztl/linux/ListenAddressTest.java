package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class ListenAddressTest {
    @Test
    void addressThatNoInterfaceHas_standsForAll() throws IOException {
        assertThat(ListenAddress.of("203.0.113.77")).isNull();
        assertThat(ListenAddress.of("127.0.0.2")).hasToString("/127.0.0.2");
    }
}
