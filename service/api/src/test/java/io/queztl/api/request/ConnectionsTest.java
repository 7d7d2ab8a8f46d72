package io.queztl.api.request;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class ConnectionsTest {
    private final BlockingQueue<String> closed = new LinkedBlockingQueue<>();

    private Connections.Slot open(Connections connections, String name) {
        return connections.open(() -> closed.add(name));
    }

    @Test
    void anonymousConnections_displaceOnlyEachOther() throws Exception {
        Connections connections = new Connections(2, 3, Duration.ofHours(1));
        open(connections, "active").begin();
        Connections.Slot idle = open(connections, "idle");
        idle.begin();
        idle.end();
        for (int i = 0; i < 5; i++) {
            open(connections, "anonymous " + i);
        }
        assertThat(closed).containsExactly("anonymous 0", "anonymous 1", "anonymous 2");
        idle.begin();
    }

    @Test
    void tooManyActive_get503UntilOneEnds() throws Exception {
        Connections connections = new Connections(1, 3, Duration.ofHours(1));
        Connections.Slot first = open(connections, "first");
        Connections.Slot second = open(connections, "second");
        first.begin();
        assertThatThrownBy(second::begin)
                .isInstanceOfSatisfying(
                        RequestException.class, e -> assertThat(e.status()).isEqualTo(503));
        first.release();
        second.begin();
    }

    @Test
    void headerTime_closesTheSilentButNotTheActive() throws Exception {
        Connections connections = new Connections(2, 3, Duration.ofSeconds(1));
        open(connections, "stream").begin();
        open(connections, "silent");
        assertThat(closed.take()).isEqualTo("silent");
        assertThat(closed).isEmpty();
    }
}
