package io.queztl.images.disk;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** The note by which the holder of an RBD image's lock is known. */
class LockHolderTest {
    /** A note as version 1 stores it. */
    private static final String STORED =
            "1 192.0.2.7:0/1234 node1 b00t/pid:[4026531836]/1000 4321 99 4e17c05a";

    @Test
    void storedNote_isRead_unlessDamaged() throws IOException {
        LockHolder holder = Objects.requireNonNull(LockHolder.parse(STORED));
        assertThat(holder).hasToString("process 4321 on node1");
        assertThat(holder.note()).isEqualTo(STORED);
        assertThat(holder.hasEnded()).as("a process elsewhere").isFalse();
        assertThat(LockHolder.parse(STORED.replace("4321", "4322"))).isNull();
        assertThat(LockHolder.parse("")).isNull();
    }

    @Test
    void localProcess_hasEndedIfItsIdIsFreeOrReused() throws IOException {
        LockHolder self = LockHolder.self("a");
        assertThat(LockHolder.parse(self.note())).isEqualTo(self);
        assertThat(self.hasEnded()).isFalse();
        assertThat(
                        new LockHolder("a", "h", self.scope(), self.pid(), self.started() - 1)
                                .hasEnded())
                .isTrue();
        assertThat(new LockHolder("a", "h", self.scope(), Integer.MAX_VALUE, 1).hasEnded())
                .isTrue();
    }
}
