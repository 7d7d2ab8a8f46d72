package io.queztl.runner.relay;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A restored guest runs the relay of the Queztl that booted it, such as commit bdf240bc. */
class ReleasedRelayTest {
    @Test
    void frameOfEachKind_keepsItsMeaning() throws IOException {
        byte[] bytes =
                Files.readAllBytes(Path.of("../../testing/e2e/fixtures/bdf240bc/socket-relay.bin"));
        ByteBuffer rest = RelayFrame.buffer(bytes.length).put(0, bytes);
        List<RelayFrame> frames = new ArrayList<>();
        while (RelayFrame.take(rest) instanceof RelayFrame frame) {
            frames.add(frame);
        }
        int connection = RelayFrame.OWN | 7;
        assertThat(frames)
                .containsExactly(
                        RelayFrame.of(0, RelayFrame.PORTS, 80),
                        RelayFrame.of(connection, RelayFrame.OPEN, 80),
                        new RelayFrame(
                                connection,
                                RelayFrame.DATA,
                                ByteBuffer.wrap(new byte[] {'h', 'i'})),
                        RelayFrame.of(connection, RelayFrame.MORE, 2),
                        RelayFrame.of(connection, RelayFrame.END),
                        RelayFrame.of(connection, RelayFrame.CLOSE));
    }
}
