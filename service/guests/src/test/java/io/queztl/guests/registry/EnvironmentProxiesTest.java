package io.queztl.guests.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.files.Home;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.URI;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What the variables of proxies mean. */
class EnvironmentProxiesTest {
    private static boolean isDirect(String noProxy, String host) {
        return new EnvironmentProxies(
                        new Home(Map.of("https_proxy", "192.0.2.1:8080", "NO_PROXY", noProxy)))
                .select(URI.create("https://" + host + "/v2/"))
                .equals(List.of(Proxy.NO_PROXY));
    }

    @ParameterizedTest
    @CsvSource({
        "r.example, r.example, true",
        "R.Example, r.example, true",
        "example, r.example, true",
        ".example, r.example, true",
        "*.example, r.example, true",
        "xample, r.example, false",
        "'a.test, r.example', r.example, true",
        "a.test r.example, r.example, true",
        "r.example:5000, r.example:5000, true",
        "r.example:5000, r.example:5001, false",
        "10.0.0.0/8, 10.1.2.3, true",
        "10.0.0.0/8, 11.1.2.3, false",
        "10.1.2.0/23, 10.1.3.3:5000, true",
        "10.0.0.0/8, r.example, false",
        "10.0.0.0/99, 10.1.2.3, false",
        "2001:db8::/32, [2001:db8:1::5], true",
        "2001:db8::/32, [2001:db9:1::5], false",
        "192.0.2.7, 192.0.2.7, true",
        "*, r.example, true",
        "/, r.example, false"
    })
    void exceptions_areKept(String noProxy, String host, boolean direct) {
        assertThat(isDirect(noProxy, host)).isEqualTo(direct);
    }

    @Test
    void password_isFoundAndDecoded() throws Exception {
        URI uri = URI.create("https://r.example/");
        EnvironmentProxies proxies =
                new EnvironmentProxies(
                        new Home(Map.of("https_proxy", "http://me:a%3Ab@c+@192.0.2.1:81/path")));
        assertThat(proxies.select(uri))
                .containsExactly(
                        new Proxy(Proxy.Type.HTTP, new InetSocketAddress("192.0.2.1", 81)));
        // "me:a:b@c+"
        assertThat(proxies.authorization(uri)).isEqualTo("Basic bWU6YTpiQGMr");
        assertThat(proxies.authorization(URI.create("http://r.example/"))).isNull();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"socks4://h:1080", "https://h", "http://h:99999", "http://", "h:x", "a b"})
    void proxiesOfOtherKinds_areASentence(String value) {
        assertThatThrownBy(() ->
                        new EnvironmentProxies(new Home(Map.of("HTTPS_PROXY", value)))
                                .authorization(URI.create("https://r.example/")))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("the variable https_proxy");
    }
}
