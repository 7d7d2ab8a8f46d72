package io.queztl.docker.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.TestEngine;
import io.queztl.testkit.oracle.DockerSchema;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OptionTableTest {
    private static final String CREATE = "POST /containers/create";

    /** Debian 12's schema has a map of strings here, whose keys other rows decide. */
    private static final String UNTYPED = "IPAM.Config";

    private static List<String> routes() {
        return TestEngine.routes().all().stream()
                .filter(route -> route.refusal() == null)
                .map(route -> route.method() + " " + route.path().replace("*}", "}"))
                .toList();
    }

    private static OptionCheck.Result check(Map<String, String> query, String body)
            throws Exception {
        return new OptionCheck(OptionTable.ENGINE.rules(CREATE))
                .check(query, JsonObject.of(Json.parse(body)).members());
    }

    /** An object is never applied as a whole: each of its members needs a row. */
    private static boolean decides(OptionRule rule, String field) {
        return rule.field().equals(field)
                || rule.verdict() != OptionRule.Verdict.APPLIED
                        && rule.when().isEmpty()
                        && field.startsWith(rule.field() + ".");
    }

    @Test
    void everyFieldOfTheSchema_isDecided() throws Exception {
        DockerSchema schema = DockerSchema.load();
        assertThat(schema.request(CREATE)).contains("?name", "HostConfig.Mounts.TmpfsOptions.Mode");
        List<String> undecided = new ArrayList<>();
        for (String route : routes()) {
            List<OptionRule> rules = OptionTable.ENGINE.rules(route);
            for (String field : schema.request(route)) {
                if (!field.equals(UNTYPED) && rules.stream().noneMatch(r -> decides(r, field))) {
                    undecided.add(route + " " + field);
                }
            }
        }
        assertThat(undecided).isEmpty();
    }

    @Test
    void everySection_isARoute() {
        assertThat(routes()).containsAll(OptionTable.ENGINE.routes());
    }

    @Test
    void defaultsOfClients_drawNothing() throws Exception {
        String body =
                """
                {"Image":"a","name":"n","Unknown":null,"Other":{"A":0},"HostConfig":{"Dns":[],
                "MemorySwappiness":-1,"PidsLimit":0,"OomKillDisable":false,"ConsoleSize":[0,0],
                "NetworkMode":"default","LogConfig":{"Type":"","Config":{}},"Devices":[],
                "IpcMode":"private","Binds":["/shared:/shared:ro"]},
                "NetworkingConfig":{"EndpointsConfig":{"a.b":{"IPAddress":"10.0.0.2",
                "IPAMConfig":{"IPv4Address":"10.0.0.2"}}}}}
                """;
        Map<String, String> query = Map.of("name", "n", "Image", "a", "platform", "", "", "");
        assertThat(check(query, body).warnings()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    {"LogConfig":{"Type":"nosuch"}} | --log-driver nosuch (HostConfig.LogConfig.Type) is not applied
                    {"OomScoreAdj":5}               | --oom-score-adj (HostConfig.OomScoreAdj)
                    {"Binds":["/a:/a:ro,rshared"]}  | --volume /a:/a:ro,rshared (HostConfig.Binds)
                    {"Mounts":[{"Tagret":"/a"}]}    | unknown field 'HostConfig.Mounts.Tagret'
                    """)
    void optionWithoutEffect_drawsAWarning(String host, String warning) throws Exception {
        assertThat(check(Map.of(), "{\"HostConfig\":%s}".formatted(host)).warnings())
                .singleElement()
                .asString()
                .startsWith(warning);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    {"PidMode":"host"}              | --pid host (HostConfig.PidMode) is not supported
                    {"ipcmode":"container:a"}       | --ipc container:a (HostConfig.IpcMode)
                    {"CpuCount":2}                  | --cpu-count (HostConfig.CpuCount)
                    """)
    void impossibleOption_isRefusedByItsName(String host, String message) {
        assertThatThrownBy(() -> check(Map.of(), "{\"HostConfig\":%s}".formatted(host)))
                .isInstanceOf(DockerException.class)
                .hasMessageStartingWith(message);
    }

    @Test
    void fieldInAnotherCase_isApplied() throws Exception {
        assertThat(
                        check(Map.of(), "{\"hostconfig\":{\"NanoCPUs\":1},\"Labels\":{\"a\":\"\"}}")
                                .body())
                .isEqualTo(Map.of("HostConfig", Map.of("NanoCpus", 1L), "Labels", Map.of("a", "")));
    }

    @Test
    void manyUnknownFields_drawFewWarnings() throws Exception {
        Map<String, @Nullable Object> body = new HashMap<>();
        for (int i = 0; i < 1000; i++) {
            body.put("x".repeat(i + 1), true);
        }
        assertThat(check(Map.of("nosuch", "1"), Json.write(body)).warnings())
                .hasSize(OptionCheck.MOST_WARNINGS + 1)
                .allMatch(warning -> warning.length() < 400)
                .first()
                .asString()
                .startsWith("unknown query parameter 'nosuch'");
    }
}
