package io.queztl.devices.net.user;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Random;

/** One direction of a connection: an endless pattern, and how far each side has come in it. */
final class StreamBytes {
    /** The most bytes of one {@link #at} or {@link #arrive}. */
    static final int MOST = 1 << 17;

    private static final int PERIOD = 1_000_003;
    private static final ByteBuffer PATTERN = pattern();

    private final String name;
    private final int start;

    /** The bytes that the sending program wants to send. */
    int wanted;

    /** Whether it ends its side after them. */
    boolean ends;

    /** The bytes that the receiver has. */
    int arrived;

    /** Whether the receiver has seen the end. */
    boolean ended;

    /** Whether the receiving program does not read. */
    boolean stalled;

    StreamBytes(String name, Random random) {
        this.name = name;
        start = random.nextInt(PERIOD);
    }

    private static ByteBuffer pattern() {
        byte[] bytes = new byte[PERIOD];
        new Random(0).nextBytes(bytes);
        return ByteBuffer.allocateDirect(PERIOD + MOST).put(bytes).put(bytes, 0, MOST).clear();
    }

    ByteBuffer at(int position, int bytes) {
        return PATTERN.slice((start + position) % PERIOD, bytes);
    }

    /** Checks and counts the receiver's next bytes. */
    void arrive(ByteBuffer bytes) {
        if (bytes.mismatch(at(arrived, bytes.remaining())) >= 0) {
            throw new AssertionError("wrong bytes: " + this);
        }
        arrived += bytes.remaining();
    }

    /** Checks and notes the end. */
    void end() {
        assertThat(ends && arrived == wanted).as("an end that is due: %s", this).isTrue();
        ended = true;
    }

    /** Whether a receiver that reads has all that there is. */
    boolean settled() {
        return stalled || arrived == wanted && ended == ends;
    }

    @Override
    public String toString() {
        return "%s has %d of %d bytes%s"
                .formatted(name, arrived, wanted, ends && !ended ? " and no end" : "");
    }
}
