package io.queztl.docker.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.json.JsonObject;
import io.queztl.devices.net.user.PortForward;
import io.queztl.docker.http.DockerException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PortBindingsTest {
    private static List<PortForward> forwards(String address, String hostPort, String port)
            throws DockerException {
        Map<String, String> binding = Map.of("HostIp", address, "HostPort", hostPort);
        JsonObject host = JsonObject.of(Map.of("PortBindings", Map.of(port, List.of(binding))));
        return new PortBindings(host, new PortRanges())
                .forwards(Set.of(PortBindings.withProtocol(port)));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    ''      | 8080      | 80        | 8080:80
                    ''      | ''        | 53/udp    | 53/udp
                    0.0.0.0 | 0         | 80/tcp    | 0.0.0.0::80
                    ::1     | 8080      | 80/tcp    | [::1]:8080:80
                    ''      | 8000-8002 | 80-82/tcp | 8000-8002:80-82
                    ''      | ''        | 80-82/tcp | 80-82
                    """)
    void binding_equalsTheOptionOfTheCommandLine(
            String address, String hostPort, String port, String option) throws DockerException {
        assertThat(forwards(address, hostPort, port)).isEqualTo(PortForward.parseAll(option));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    ''        | 65536     | 80/tcp    | invalid port specification
                    ''        | 9-8       | 80/tcp    | invalid port specification
                    ''        | 1.2.3.4:5 | 80/tcp    | invalid port specification
                    ''        | 80        | 0/tcp     | invalid port specification
                    ''        | 80        | 80/sctp   | tcp or udp
                    ''        | 80        | 80-81/tcp | differ in size
                    localhost | 80        | 80/tcp    | expected an IP address
                    """)
    void invalidBinding_isRefused(String address, String hostPort, String port, String message) {
        assertThatThrownBy(() -> forwards(address, hostPort, port))
                .isInstanceOfSatisfying(
                        DockerException.class,
                        e -> assertThat(e.status()).isEqualTo(DockerException.BAD_REQUEST))
                .hasMessageContaining(message);
    }

    @Test
    void publishAll_givesEachExposedPortAFreeOne() throws DockerException {
        JsonObject host = JsonObject.of(Map.of("PublishAllPorts", true));
        assertThat(new PortBindings(host, new PortRanges()).forwards(Set.of("80/tcp")))
                .containsExactly(PortForward.parse("80"));
    }
}
