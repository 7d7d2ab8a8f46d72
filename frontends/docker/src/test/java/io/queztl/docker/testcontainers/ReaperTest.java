package io.queztl.docker.testcontainers;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.docker.TestEngine;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReaperTest {
    private static final String SESSION = "label=org.testcontainers.sessionId%3D";
    private static final String OWN = "0123456789abcdef";
    private static final String PROJECT = "label=com.docker.compose.project%3Dshop";

    private final Reaper reaper =
            new Reaper(
                    TestEngine.containers(),
                    "testcontainers-ryuk-" + OWN,
                    Reaper.Timeouts.DEFAULT,
                    _ -> {});

    @BeforeEach
    void start() throws IOException {
        reaper.start();
    }

    /** Before it deletes anything. */
    @AfterEach
    void close() {
        reaper.close();
    }

    /** How many lines of one connection are acknowledged. */
    private long taken(String... lines) throws IOException {
        try (Socket client = new Socket(InetAddress.getLoopbackAddress(), reaper.port())) {
            client.getOutputStream()
                    .write((String.join("\n", lines) + "\n").getBytes(StandardCharsets.US_ASCII));
            client.shutdownOutput();
            return new String(client.getInputStream().readAllBytes(), StandardCharsets.US_ASCII)
                    .lines()
                    .filter("ACK"::equals)
                    .count();
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                            label=org.testcontainers.sessionId%3D0123456789abcdef0&label=a%3Db | 1
                            label=org.testcontainers.session-id%3D0123456789ab                 | 1
                            label=org.testcontainers.resource-reaper-session=0123456789ab      | 1
                    label=org.testcontainers.sessionId%3D1                             | 0
                            label=org.testcontainers%3Dtrue                                    | 0
                            name=x&label=org.testcontainers.sessionId%3D0123456789abcdef0      | 0
                    """)
    void firstLine_mustNameASession(String line, int count) throws IOException {
        assertThat(taken(line)).isEqualTo(count);
    }

    @Test
    void projectOfCompose_isTakenFromItsOwnSessionOnly() throws IOException {
        assertThat(taken(SESSION + OWN, PROJECT)).isEqualTo(2);
        assertThat(taken(SESSION + "fedcba9876543210", PROJECT)).isEqualTo(1);
        assertThat(taken(PROJECT)).isZero();
    }

    @Test
    void lineWithoutLabels_isNeverTaken() throws IOException {
        assertThat(taken(SESSION + OWN, "")).isEqualTo(1);
        assertThat(taken(SESSION + OWN, "&")).isEqualTo(1);
    }

    @Test
    void otherSessions_haveALimitedNumberOfFilters() throws IOException {
        String[] lines = new String[257];
        Arrays.setAll(lines, i -> SESSION + "fedcba9876543210" + i);
        assertThat(taken(lines)).isEqualTo(256);
        assertThat(taken(SESSION + OWN, PROJECT)).isEqualTo(2);
    }

    @Test
    void silentConnections_yieldToNewOnes() throws IOException {
        List<Socket> silent = new ArrayList<>();
        try {
            while (silent.size() < 256) {
                silent.add(new Socket(InetAddress.getLoopbackAddress(), reaper.port()));
            }
            assertThat(taken(SESSION + OWN)).isOne();
            assertThat(silent.getFirst().getInputStream().read()).isEqualTo(-1);
        } finally {
            for (Socket each : silent) {
                each.close();
            }
        }
    }
}
