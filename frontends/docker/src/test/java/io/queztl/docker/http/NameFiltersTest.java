package io.queztl.docker.http;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class NameFiltersTest {
    @Test
    void reference_matchesWithOrWithoutTag_butNotAcrossSlashes() {
        assertThat(NameFilters.reference("alp*", "alpine:3.20")).isTrue();
        assertThat(NameFilters.reference("alpine", "alpine:3.20")).isTrue();
        assertThat(NameFilters.reference("alpine:3.2?", "alpine:3.20")).isTrue();
        assertThat(NameFilters.reference("host:5000/*", "host:5000/app:1")).isTrue();
        assertThat(NameFilters.reference("alpine:3", "alpine:3.20")).isFalse();
        assertThat(NameFilters.reference("*", "team/app:1")).isFalse();
        assertThat(NameFilters.reference("[", "alpine:3.20")).isFalse();
    }

    @Test
    void container_isARegularExpression_withOrWithoutSlash() {
        assertThat(NameFilters.container("^/web$", "web")).isTrue();
        assertThat(NameFilters.container("^w.b", "web-1")).isTrue();
        assertThat(NameFilters.container("^eb", "web")).isFalse();
        assertThat(NameFilters.container("web(", "web")).isFalse();
    }

    @Test
    void patternsThatBacktrack_end() {
        String name = "a".repeat(63);
        assertThat(NameFilters.container("(.*a){30}b", name)).isFalse();
        assertThat(NameFilters.reference("*a".repeat(30) + "b", name + ":1")).isFalse();
    }
}
