package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.linux.Log;
import io.queztl.linux.LogEntry;
import io.queztl.node.LocalNode;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.logging.Level;
import java.util.logging.LogRecord;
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
    void textMode_writesTimeAndLevel_alsoForLibraries() {
        Log.writeTo(log(false)::write);
        try {
            Log.info(ServiceLog.class, "all is well.");
            LogRecord jetty = new LogRecord(Level.WARNING, "");
            jetty.setLoggerName("org.eclipse.jetty.Server");
            ServiceLog.relay(jetty, "bad\nrequest");
        } finally {
            Log.writeTo(null);
        }
        assertThat(lines())
                .map(line -> line.replaceFirst("^[-0-9]+T[:.0-9]+Z ", "TIME "))
                .containsExactly(
                        "TIME INFO queztl: all is well.",
                        "TIME WARNING org.eclipse.jetty.Server: bad request");
    }

    @Test
    void jsonMode_writesOneObjectPerLineWithVmEvents() throws Exception {
        Path journal = Files.createDirectories(folder.resolve("queztl/vms")).resolve("events");
        String before = EVENT.formatted(Instant.now().minusSeconds(60));
        Files.writeString(journal, before + "\n");
        ServiceLog log = log(true);
        log.write(
                LogEntry.of(LogEntry.Level.WARNING, "here", null, "a \"quoted\"\nsentence.", null));
        assertThat(lines()).hasSize(1);
        assertThat(Json.parse(lines().getFirst()))
                .isInstanceOfSatisfying(
                        Map.class,
                        said -> {
                            assertThat(said.get("event")).isEqualTo("message");
                            assertThat(said.get("message")).isEqualTo("a \"quoted\" sentence.");
                            assertThat(said.get("level")).isEqualTo("warning");
                            assertThat(said.get("time")).isNotNull();
                        });

        LocalNode node = new LocalNode(new Home(Map.of("XDG_DATA_HOME", folder.toString())));
        Thread follower = Thread.ofVirtual().start(() -> log.follow(node));
        String event = EVENT.formatted(Instant.now().plusSeconds(60));
        Files.writeString(journal, before + "\n" + event + "\n");
        await("the event").until(() -> lines().size() >= 2);
        follower.interrupt();
        follower.join();
        assertThat(lines()).hasSize(2).endsWith(event.replace("}", ",\"level\":\"info\"}"));
    }
}
