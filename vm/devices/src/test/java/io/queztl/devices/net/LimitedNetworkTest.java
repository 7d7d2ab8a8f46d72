package io.queztl.devices.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.machine.time.TokenBucket;
import io.queztl.machine.time.TrafficMeter;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class LimitedNetworkTest {
    private static final int FRAME = 1000;
    private static final long SECOND = 1_000_000_000;

    private long now;
    private final TokenBucket out = bucket();
    private final TokenBucket in = bucket();
    private final FakeBackend outside = new FakeBackend(1);
    private final GuestEnd guest = new GuestEnd();
    private final TrafficMeter sent = new TrafficMeter();
    private final TrafficMeter received = new TrafficMeter();
    private boolean permitted = true;
    private final LimitedNetwork network =
            new LimitedNetwork(outside, out, in, () -> permitted, sent, received);

    private TokenBucket bucket() {
        return new TokenBucket(() -> now, nanos -> now += nanos);
    }

    private static ByteBuffer packet() {
        return ByteBuffer.wrap(GuestEnd.packet(1, 2, FRAME));
    }

    @Test
    void withoutAPermit_packetsAreDropped() {
        network.send(packet());
        permitted = false;
        network.send(packet());
        assertThat(outside.sent).hasSize(1);
    }

    @Test
    void whoHasTooMuchForTheGuest_comesBackLater() throws Exception {
        network.start(guest);
        in.rate(10 * FRAME);
        int taken = 0;
        for (int waits = 0; waits < 100; ) {
            if (outside.receiver().deliver(packet())) {
                taken++;
                // The network waits in real time for what remains.
                now += Math.max(0, in.waitNanos() - SECOND / 1000);
            } else {
                waits++;
                assertThat(outside.ready.tryAcquire(30, TimeUnit.SECONDS)).isTrue();
                now += in.waitNanos();
            }
        }
        assertThat(guest.received).hasSize(taken);
        // Without the headers, which no wire sees.
        assertThat(taken).isBetween((int) (now * 10 / SECOND), (int) (now * 10 / SECOND) + 2);
    }

    @Test
    void guestThatSendsTooMuch_waits() {
        network.start(guest);
        out.rate(10 * FRAME);
        for (int i = 0; i < 101; i++) {
            network.send(packet());
        }
        assertThat(outside.sent).hasSize(101);
        assertThat(now).isEqualTo(10 * SECOND);
    }

    @Test
    void withoutALimit_allGetsThrough() {
        network.start(guest);
        for (int i = 0; i < 1000; i++) {
            network.send(packet());
            assertThat(outside.receiver().deliver(packet())).isTrue();
        }
        assertThat(now).isZero();
        assertThat(sent.traffic().bytes()).isEqualTo(1000 * FRAME);
        assertThat(received.traffic().bytes()).isEqualTo(1000 * FRAME);
    }
}
