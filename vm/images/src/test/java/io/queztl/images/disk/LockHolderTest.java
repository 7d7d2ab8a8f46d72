package io.queztl.images.disk;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** The note by which the holder of an RBD image's lock is known. */
class LockHolderTest {
    @Test
    void storedNote_isRead_unlessDamaged() throws IOException {
        String stored =
                Files.readString(Path.of("../../testing/e2e/fixtures/bdf240bc/rbd-holder.txt"));
        LockHolder holder = Objects.requireNonNull(LockHolder.parse(stored));
        assertThat(holder).hasToString("process 4321 on node1");
        assertThat(holder.note()).isEqualTo(stored);
        assertThat(holder.hasEnded()).as("a process elsewhere").isFalse();
        assertThat(LockHolder.parse(stored.replace("4321", "4322"))).isNull();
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
