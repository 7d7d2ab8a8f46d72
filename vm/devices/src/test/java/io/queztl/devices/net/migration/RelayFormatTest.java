package io.queztl.devices.net.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.devices.net.NetworkBackend.Offloads;
import io.queztl.devices.net.migration.RelayFrame.Type;
import io.queztl.devices.net.user.FlowKey;
import io.queztl.devices.net.user.UserConnectionState;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

/** An anchor outlives an upgrade, so version 1 of the relay must stay as it is. */
class RelayFormatTest {
    private final ByteArrayOutputStream written = new ByteArrayOutputStream();

    private static byte[] fixture() throws IOException {
        String text = Files.readString(Path.of("fixtures/relay-v1.hex"));
        return HexFormat.of().parseHex(text.replaceAll("#.*|\\s", ""));
    }

    private RelayConnection open(byte[] input) throws IOException {
        return new RelayConnection(
                new RelayTransport.Streams(new Socket(), new ByteArrayInputStream(input), written));
    }

    private static RelayFrame next(RelayConnection relay, Type type) throws IOException {
        RelayFrame frame = relay.read();
        assertThat(frame.type).isEqualTo(type);
        return frame;
    }

    @Test
    void version1_isRead_andWrittenAgain() throws IOException {
        try (RelayConnection relay = open(fixture())) {
            assertThat(relay.readHello()).isEqualTo(2);
            next(relay, Type.HEARTBEAT);
            RelayFrame takeOver = next(relay, Type.TAKE_OVER);
            assertThat(List.of(takeOver.number(0), takeOver.number(1)))
                    .containsExactly(5L, 0x1_0000_0007L);
            assertThat(next(relay, Type.ACKNOWLEDGE).number(0)).isEqualTo(9);
            Offloads offloads = next(relay, Type.OFFLOADS).offloads();
            assertThat(offloads).isEqualTo(new Offloads(true, true, false, true));
            assertThat(next(relay, Type.LISTENING).number(0)).isOne();
            byte[] packet = next(relay, Type.PACKET).payload;
            assertThat(packet).hasSize(26).endsWith(8, 6);
            FlowKey opened = next(relay, Type.OPENED).flow();
            assertThat(opened.udp()).isFalse();
            assertThat(opened.expecting(1))
                    .isEqualTo(new UserConnectionState("10.0.2.15", 40_000, "192.0.2.7", 443, 1));
            FlowKey closed = next(relay, Type.CLOSED).flow();
            assertThat(closed.udp()).isTrue();
            assertThatThrownBy(relay::read).isInstanceOf(EOFException.class);

            relay.sendHello(2);
            relay.write(
                    List.of(
                            RelayFrame.HEARTBEAT,
                            RelayFrame.numbers(Type.TAKE_OVER, 5, 0x1_0000_0007L),
                            RelayFrame.numbers(Type.ACKNOWLEDGE, 9),
                            RelayFrame.offloads(offloads),
                            RelayFrame.numbers(Type.LISTENING, 1),
                            RelayFrame.packet(ByteBuffer.wrap(packet)),
                            RelayFrame.flow(Type.OPENED, opened),
                            RelayFrame.flow(Type.CLOSED, closed)));
        }
        assertThat(written.toByteArray()).isEqualTo(fixture());
    }

    @Test
    void laterVersion_isRefused() throws IOException {
        byte[] later = fixture();
        later[12] = 2;
        try (RelayConnection relay = open(later)) {
            assertThatThrownBy(relay::readHello).hasMessage("unsupported relay version 2");
        }
    }
}
