package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.node.LocalNode;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class ServiceLogTest {
    private static final String EVENT =
            "{\"time\":\"%s\",\"event\":\"started\",\"id\":\"a\",\"name\":\"web\"}";

    @TempDir Path folder = Path.of("");
    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();

    private ServiceLog log(boolean json) {
        return new ServiceLog(new PrintStream(bytes, true, StandardCharsets.UTF_8), json);
    }

    private List<String> lines() {
        return bytes.toString(StandardCharsets.UTF_8).lines().toList();
    }

    @Test
    void textMode_writesPlainMessages() {
        log(false).write("all is well.");
        assertThat(lines()).containsExactly("queztl: all is well.");
    }

    @Test
    void jsonMode_writesOneObjectPerLineWithVmEvents() throws Exception {
        Path journal = Files.createDirectories(folder.resolve("queztl/vms")).resolve("events");
        String before = EVENT.formatted(Instant.now().minusSeconds(60));
        Files.writeString(journal, before + "\n");
        ServiceLog log = log(true);
        log.write("a \"quoted\"\nsentence.");
        assertThat(lines()).hasSize(1);
        assertThat(Json.parse(lines().getFirst()))
                .isInstanceOfSatisfying(
                        Map.class,
                        said -> {
                            assertThat(said.get("event")).isEqualTo("message");
                            assertThat(said.get("message")).isEqualTo("a \"quoted\"\nsentence.");
                            assertThat(said.get("time")).isNotNull();
                        });

        LocalNode node = new LocalNode(new Home(Map.of("XDG_DATA_HOME", folder.toString())));
        Thread follower = Thread.ofVirtual().start(() -> log.follow(node));
        String event = EVENT.formatted(Instant.now().plusSeconds(60));
        Files.writeString(journal, before + "\n" + event + "\n");
        while (lines().size() < 2) {
            Thread.sleep(10);
        }
        follower.interrupt();
        follower.join();
        assertThat(lines()).hasSize(2).endsWith(event);
    }
}
