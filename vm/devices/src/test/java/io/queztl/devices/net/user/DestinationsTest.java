package io.queztl.devices.net.user;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.devices.net.IpAddress;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DestinationsTest {
    private static final IpAddress WEB = IpAddress.parse("192.0.2.7");

    private final List<String> told = new ArrayList<>();

    private Destinations of(String... places) {
        Destinations all = new Destinations(List.of(places), () -> List.of("corp.example"));
        all.listener(told::add);
        return all;
    }

    @ParameterizedTest
    @CsvSource({
        "192.0.2.7:80, true",
        "192.0.2.7, true",
        "192.0.2.0/24:80, true",
        "192.0.2.7:79-81, true",
        "192.0.2.7:81, false",
        "192.0.2.8:80, false",
        "example.org:80, false",
        "[2001:db8::/32]:80, false"
    })
    void address_isNamedWithItsPort(String place, boolean reached) {
        assertThat(of(place).has(WEB, 80)).isEqualTo(reached);
    }

    @ParameterizedTest
    @ValueSource(strings = {"2001:db8::1", "[2001:db8::1]", "[2001:db8::1]:443", "[2001:db8::]/32"})
    void ipv6_hasBracketsBeforeAPort(String place) {
        assertThat(of(place).has(IpAddress.parse("2001:db8::1"), 443)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                ":80",
                "a b",
                "a:0",
                "a:70000",
                "a:9-8",
                "a:b",
                "*",
                "a.*",
                "*a",
                "http://a",
                "-:-",
                "a..b",
                "192.0.2.7:80:80",
                "[a]:1"
            })
    void nonsense_isRefusedInASentence(String place) {
        assertThatThrownBy(() -> of(place))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageEndingWith(", not '" + place + "'.");
    }

    @Test
    void name_isKnownByItsAnswers() {
        Destinations all = of("Example.org:443", "*.cdn.example:80", "db:5432");
        assertThat(all.hasName("example.ORG")).isTrue();
        assertThat(all.hasName("www.example.org")).isFalse();
        assertThat(all.hasName("a.b.cdn.example")).isTrue();
        assertThat(all.hasName("cdn.example")).isFalse();
        assertThat(all.hasName("db.corp.example")).isTrue();
        assertThat(all.has(WEB, 443)).isFalse();
        all.learn("example.org", List.of(WEB));
        assertThat(all.has(WEB, 443)).isTrue();
        assertThat(all.has(WEB, 80)).isFalse();
        all.learn("x.cdn.example", List.of(WEB));
        assertThat(all.has(WEB, 80)).isTrue();
    }

    @Test
    void whatWasLearnt_isInASnapshot() {
        Destinations all = of("example.org:443");
        all.learn("example.org", List.of(WEB, IpAddress.parse("2001:db8::1")));
        Destinations restored = of("example.org:443");
        restored.restore(all.state());
        assertThat(restored.has(IpAddress.parse("2001:db8::1"), 443)).isTrue();
        assertThat(restored.state()).isEqualTo(all.state());
        assertThatThrownBy(() -> restored.restore(List.of("x")))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void refusals_areToldOnceAndNotForEver() {
        Destinations all = of("example.org");
        all.refused(WEB, 25);
        all.refused(WEB, 25);
        assertThat(told)
                .containsExactly(
                        "blocked the guest's access to 192.0.2.7:25, which no --allow permits");
        for (int i = 1; i < 10_000; i++) {
            all.refused(WEB, i);
        }
        assertThat(told).hasSize(200);
        assertThat(told.getLast()).endsWith("further ones are not reported");
    }

    @Test
    void addresses_areForgottenBeforeThereAreTooMany() {
        Destinations all = of("*.example.org");
        for (int i = 0; i < 50_000; i++) {
            all.learn("a.example.org", List.of(IpAddress.v4(i)));
        }
        assertThat(all.state()).hasSize(10_000);
        assertThat(all.has(IpAddress.v4(49_999), 1)).isTrue();
    }
}
