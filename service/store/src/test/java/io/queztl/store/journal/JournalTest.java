package io.queztl.store.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.images.disk.DiskChange;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Journals in real files. The cluster's {@code FlushModelTest} has the random orders. */
class JournalTest {
    private static final Path FIXTURE = Path.of("fixtures/journal-1.bin");
    private static final String STREAM = new UUID(1, 2).toString();
    private static final Position BASE = new Position(STREAM, 10);

    @TempDir Path folder = Path.of("");

    private Journal open(long reserve) throws IOException {
        Journal journal = new Journal(new SegmentFiles(folder, reserve), 1 << 20);
        journal.base(BASE);
        return journal;
    }

    private static void append(Journal.Writer writer, long number, DiskChange change)
            throws IOException {
        DataInputStream in =
                new DataInputStream(new ByteArrayInputStream(JournalFormat.encode(number, change)));
        writer.append(in.read(), in);
    }

    private static DiskChange resize(long bytes) {
        return new DiskChange(0, DiskChange.Kind.RESIZE, 0, bytes, new byte[0]);
    }

    @Test
    void segmentOfVersion1_isRead_writtenAlike_andDeletedByACheckpoint() throws IOException {
        Files.copy(FIXTURE, folder.resolve("journal-0"));
        Journal journal = open(0);
        List<DiskChange> changes = new ArrayList<>();
        journal.replay(BASE, (_, change) -> changes.add(change));
        assertThat(changes).map(DiskChange::kind).containsExactly(DiskChange.Kind.values());
        assertThat(changes.getFirst().data()).asString(StandardCharsets.UTF_8).isEqualTo("data");
        assertThat(changes.getLast().offset()).isEqualTo(2048);

        try (Journal.Writer writer = journal.open(BASE, 0)) {
            for (int i = 0; i < changes.size(); i++) {
                append(writer, 11 + i, changes.get(i));
            }
            assertThat(writer.sync()).isEqualTo(15);
        }
        assertThat(folder.resolve("journal-1")).hasSameBinaryContentAs(FIXTURE);

        journal.truncate(new Position(STREAM, 15));
        assertThat(folder).isEmptyDirectory();
    }

    @Test
    void anyDamagedByte_failsTheReplay_andShortensTheJournal() throws IOException {
        byte[] intact = Files.readAllBytes(FIXTURE);
        for (int at = 0; at < intact.length; at += 3) {
            Files.write(folder.resolve("journal-0"), intact);
            Journal journal = open(0);
            byte[] bytes = intact.clone();
            bytes[at] ^= (byte) 0x81;
            Files.write(folder.resolve("journal-0"), bytes);
            assertThatThrownBy(() -> journal.replay(BASE, (_, _) -> {}))
                    .isInstanceOf(JournalFormat.InvalidException.class);
            assertThat(open(0).reach()).isNotEqualTo(new Position(STREAM, 15));
        }
    }

    @Test
    void fence_endsTheWriter_andRefusesItsEpoch() throws IOException {
        Journal journal = open(0);
        Journal.Writer writer = journal.open(BASE, 1);
        append(writer, 11, resize(1));
        assertThat(writer.sync()).isEqualTo(11);
        append(writer, 12, resize(2));
        journal.fence(2);
        assertThatThrownBy(writer::sync).hasMessageContaining("a failover");
        assertThatThrownBy(() -> journal.open(BASE, 1)).hasMessageContaining("epoch 2");
        assertThat(open(0).reach()).isEqualTo(new Position(STREAM, 11));
    }

    @Test
    void fullDisk_refusesChanges() throws IOException {
        Journal.Writer writer = open(1L << 60).open(BASE, 0);
        assertThatThrownBy(() -> append(writer, 11, resize(1))).hasMessageContaining("are free");
    }
}
