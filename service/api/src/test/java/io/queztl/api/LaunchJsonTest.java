package io.queztl.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Version 1 of the launch protocol. A daemon that outlives an upgrade still sends it. */
class LaunchJsonTest {
    private static final Home HOME = new Home(Map.of("HOME", "/nonexistent"));

    private static String golden(String name) throws IOException {
        try (InputStream in = LaunchJsonTest.class.getResourceAsStream("golden/" + name)) {
            return new String(Objects.requireNonNull(in).readAllBytes(), UTF_8);
        }
    }

    private static LaunchRequest read(String text) {
        return LaunchJson.readRequest(text.getBytes(UTF_8), HOME);
    }

    @Test
    void goldenRequest_isReadWithEveryMember_andWrittenBack() throws IOException {
        LaunchRequest request = read(golden("launch-request.json"));

        VmDefinition vm = request.vm();
        assertThat(request)
                .isEqualTo(
                        new LaunchRequest(
                                vm, "0123", Path.of("/vms/0123/log"), 4711L, true, "one\ntwo"));
        assertThat(vm)
                .isEqualTo(
                        new VmDefinition(
                                vm.spec(),
                                Restart.parse("on-failure:3"),
                                new HealthCheckSpec(
                                        List.of("CMD", "true"), List.of(), "", 0, 0, 0, 0, 7),
                                Map.of("team", "a"),
                                false,
                                Path.of("/src")));
        assertThat(vm.spec().name()).isEqualTo("web");
        assertThat(((Guest.Stock) vm.spec().guest()).exec()).isEqualTo("echo \udc80");
        assertThat(LaunchJson.readRequest(LaunchJson.write(request, HOME), HOME))
                .isEqualTo(request);
    }

    @Test
    void goldenEvents_areReadAndWrittenUnchanged() throws IOException {
        List<LaunchEvent> events =
                List.of(
                        new LaunchEvent.Progress("queztl: pulling \u00fc ..."),
                        new LaunchEvent.Started("web"),
                        new LaunchEvent.Running(),
                        new LaunchEvent.Failed(ErrorCode.COMMAND_NOT_FOUND, "two\nlines"),
                        new LaunchEvent.Exited(7, true),
                        new LaunchEvent.Listening(7453));
        List<String> lines = golden("launch-events.jsonl").lines().toList();

        assertThat(events).hasSameSizeAs(LaunchEvent.class.getPermittedSubclasses());
        assertThat(lines).map(line -> LaunchJson.readEvent(line.getBytes(UTF_8))).isEqualTo(events);
        assertThat(events)
                .map(event -> new String(LaunchJson.write(event), UTF_8))
                .isEqualTo(lines);
    }

    @Test
    void requestOfAnotherVersion_isRefusedWithAdvice() {
        assertThatThrownBy(() -> read("{\"version\":2,\"vm\":7}"))
                .isInstanceOf(CommandException.class)
                .hasMessageContainingAll("version 2", "restart the daemon");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "[]",
                "\0",
                "{\"version\":1}",
                "{\"version\":1,\"vm\":{\"version\":1,\"x\":1}}",
                "{\"version\":1,\"vm\":{\"version\":1},\"parent\":\"me\"}",
                "{\"version\":1,\"vm\":{\"version\":1},\"log\":\"\\u0000\"}"
            })
    void malformedRequest_isRefused(String text) {
        assertThatThrownBy(() -> read(text))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining("the launch request");
    }

    @ParameterizedTest
    @ValueSource(strings = {"[0.1s][info][gc] Using Serial", "{}", "{\"event\":{\"kind\":\"x\"}}"})
    void otherOutput_isNoEvent(String line) {
        assertThat(LaunchJson.readEvent(line.getBytes(UTF_8))).isNull();
    }
}
