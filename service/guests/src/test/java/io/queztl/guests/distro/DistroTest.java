package io.queztl.guests.distro;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.files.Home;
import java.net.URI;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DistroTest {
    private static URI url(String mirror) {
        return Distro.named("debian:12").url(new Home(Map.of("QUEZTL_DEBIAN_MIRROR", mirror)));
    }

    @ParameterizedTest
    @ValueSource(strings = {"https://mirror.example/a", "https://mirror.example/a/"})
    void mirror_replacesTheServer(String mirror) {
        assertThat(url(mirror))
                .hasToString(
                        "https://mirror.example/a/bookworm/latest/debian-12-generic-amd64.qcow2");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "http://mirror.example",
                "mirror.example",
                "file:///a",
                "https://",
                "https://a b",
                "https://a.example/?b",
                "https://a.example:99999"
            })
    void malformedOrUnprotectedMirror_isRefused(String mirror) {
        assertThatThrownBy(() -> url(mirror)).hasMessageStartingWith("QUEZTL_DEBIAN_MIRROR must");
    }
}
