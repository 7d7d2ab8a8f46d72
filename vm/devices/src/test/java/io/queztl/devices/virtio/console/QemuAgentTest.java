package io.queztl.devices.virtio.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

class QemuAgentTest {
    private static final Duration LONG = Duration.ofMinutes(5);

    private final QemuAgent agent = new QemuAgent();

    private static String sent(QemuAgent by) {
        StringBuilder text = new StringBuilder();
        by.port().state().input().forEach(each -> text.append((char) (each & 0xff)));
        return text.toString();
    }

    private void reply(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
        assertThat(agent.port().write(bytes, bytes.length)).isEqualTo(bytes.length);
    }

    private boolean freeze(String answer) throws Exception {
        agent.port().guestOpen(true);
        FutureTask<Boolean> call = new FutureTask<>(() -> agent.freeze(LONG));
        Thread.ofVirtual().start(call);
        await("the command").until(() -> sent(agent).contains("guest-fsfreeze-freeze"));
        reply("{\"return\": 7}\n".repeat(100) + "x".repeat(1 << 20));
        String mark = sent(agent).replaceAll("\\D", "");
        reply("\u00ff{\"return\": " + mark + "}\n" + answer + "\n");
        return call.get();
    }

    @Test
    void refusal_isNotTakenForASuccess_whateverCameBefore() throws Exception {
        assertThat(freeze("{\"error\": {}}")).isFalse();
    }

    @Test
    void guestThatWasSavedWhileFrozen_isThawed() throws Exception {
        assertThat(freeze("{\"return\": 1}")).isTrue();
        QemuAgent copy = new QemuAgent();
        copy.restore(agent.state());
        assertThat(sent(copy)).contains("guest-fsfreeze-thaw");
        agent.thaw();
        assertThat(agent.state().frozen()).isFalse();
    }

    @Test
    void absentAgent_getsNoCommands_andASilentOneIsNotAwaited() throws Exception {
        assertThat(agent.call("guest-ping", LONG)).isNull();
        assertThat(agent.shutDown()).isFalse();
        assertThat(sent(agent)).isEmpty();
        agent.port().guestOpen(true);
        assertThat(agent.call("guest-ping", Duration.ofMillis(1))).isNull();
    }
}
