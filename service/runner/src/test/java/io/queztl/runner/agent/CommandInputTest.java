package io.queztl.runner.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.testkit.random.Seeds;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.util.Random;
import org.junit.jupiter.api.Test;

class CommandInputTest {
    private final Guest guest = new Guest();
    private final OutputStream nothing = OutputStream.nullOutputStream();
    private final AgentSession session = new AgentSession(guest, 0, nothing, nothing, () -> {});
    private final CommandInput input = new CommandInput(session);

    /** What the agent of the current boot has received. */
    private static final class Guest implements AgentChannel {
        final ByteArrayOutputStream received = new ByteArrayOutputStream();
        boolean ended;

        @Override
        public boolean send(int id, int kind, byte[] bytes, int start, int length) {
            received.write(bytes, start, length);
            return true;
        }

        @Override
        public boolean send(int id, int kind, int... numbers) {
            ended |= kind == END_OF_INPUT;
            return true;
        }

        @Override
        public void remove(int id) {}
    }

    private void reboot() throws InterruptedException {
        input.reboot();
        session.agentGone();
        guest.received.reset();
        guest.ended = false;
        input.repeat();
    }

    @Test
    void randomReboots_deliverEachByteOnce_andTheEnd() throws Exception {
        Random random = new Random(Seeds.seed("CommandInputTest"));
        ByteArrayOutputStream sent = new ByteArrayOutputStream();
        ByteArrayOutputStream read = new ByteArrayOutputStream();
        int position = 0;
        for (int step = 0; step < 2000; step++) {
            switch (random.nextInt(3)) {
                case 0 -> {
                    byte[] bytes = new byte[1 + random.nextInt(100)];
                    random.nextBytes(bytes);
                    sent.writeBytes(bytes);
                    input.input(bytes, bytes.length);
                }
                case 1 -> {
                    int count = random.nextInt(guest.received.size() - position + 1);
                    read.write(guest.received.toByteArray(), position, count);
                    position += count;
                    session.consumed(position);
                }
                default -> {
                    reboot();
                    position = 0;
                }
            }
            assertThat(input.consumed()).isEqualTo(read.size());
        }
        input.endInput();
        reboot();
        guest.received.writeTo(read);
        assertThat(read.toByteArray()).isEqualTo(sent.toByteArray());
        assertThat(guest.ended).isTrue();
    }

    @Test
    void restoredCommand_countsOnlyTheInputOfThisProcess() throws Exception {
        input.restored(10);
        session.restore(new AgentSessionState(0, 10, 4, 0, 0, false, null, null), false);
        input.input(new byte[] {1, 2, 3}, 3);
        assertThat(input.consumed()).isZero();
        session.consumed(11);
        assertThat(input.consumed()).isOne();
        reboot();
        assertThat(guest.received.toByteArray()).containsExactly(2, 3);
    }
}
