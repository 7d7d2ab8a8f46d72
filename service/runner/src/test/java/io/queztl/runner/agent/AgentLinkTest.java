package io.queztl.runner.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.virtio.console.ConsolePort;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** What comes from the guest, which may be anything. */
class AgentLinkTest {
    private static final int OUTPUT = 2;
    private static final int ERRORS = 3;
    private static final int ENDED = 5;

    private final AgentLink link = new AgentLink(ConsolePort.named("test"));
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();
    private final ByteArrayOutputStream guest = new ByteArrayOutputStream();

    private AgentSession session(OutputStream output) {
        AgentSession session = new AgentSession(link, 7, output, err, () -> {});
        link.add(7, session);
        return session;
    }

    private void frame(int id, int kind, byte... bytes) {
        ByteBuffer header = ByteBuffer.allocate(8).order(ByteOrder.LITTLE_ENDIAN);
        guest.writeBytes(header.putInt(id).putInt(bytes.length | kind << 24).array());
        guest.writeBytes(bytes);
    }

    private void hello() {
        guest.writeBytes("queztl agent 2\n\0".getBytes(StandardCharsets.US_ASCII));
    }

    /** In pieces of random sizes. */
    private void send(Random random) {
        byte[] all = guest.toByteArray();
        for (int at = 0; at < all.length; ) {
            int n = Math.min(all.length - at, 1 + random.nextInt(20));
            assertThat(link.write(all, at, n)).isEqualTo(n);
            at += n;
        }
    }

    @Test
    void frames_inAnyPieces_reachTheirStreams() throws Exception {
        for (int seed = 0; seed < 200; seed++) {
            Random random = new Random(seed);
            out.reset();
            err.reset();
            guest.reset();
            AgentSession session = session(out);
            link.guestOpened();
            guest.writeBytes("left by another: queztl agent".getBytes(StandardCharsets.US_ASCII));
            hello();
            frame(7, OUTPUT, (byte) 1, (byte) 2);
            frame(8, OUTPUT, (byte) 99);
            frame(7, OUTPUT);
            frame(7, 77, new byte[30]);
            frame(7, ERRORS, (byte) 3);
            frame(7, OUTPUT, (byte) 4);
            frame(
                    7, ENDED, (byte) 17, (byte) 0, (byte) 0, (byte) 0, (byte) 0, (byte) 0, (byte) 0,
                    (byte) 0, (byte) 0, (byte) 0, (byte) 0, (byte) 0);
            send(random);
            assertThat(session.await(60_000)).as("seed %d", seed).hasValue(17);
            assertThat(out.toByteArray()).as("seed %d", seed).containsExactly(1, 2, 4);
            assertThat(err.toByteArray()).containsExactly(3);
        }
    }

    @Test
    void newAgent_losesTheProgramsOfItsPredecessor() {
        AgentSession session = session(out);
        link.guestOpened();
        hello();
        send(new Random(1));
        assertThat(session.isLost()).isFalse();
        link.guestOpened();
        assertThat(session.isLost()).isTrue();
    }

    @Test
    void garbage_throwsNothing() {
        session(OutputStream.nullOutputStream());
        link.guestOpened();
        hello();
        byte[] bytes = new byte[1 << 20];
        new Random(1).nextBytes(bytes);
        guest.writeBytes(bytes);
        send(new Random(2));
    }

    @Test
    void streamThatFails_isRemembered() throws Exception {
        AgentSession session =
                session(
                        new OutputStream() {
                            @Override
                            public void write(int b) throws IOException {
                                throw new IOException("full");
                            }
                        });
        hello();
        frame(7, OUTPUT, (byte) 1);
        frame(7, ENDED, new byte[12]);
        send(new Random(3));
        assertThat(session.await(60_000)).hasValue(0);
        assertThat(session.failure(0)).hasMessage("full");
    }
}
