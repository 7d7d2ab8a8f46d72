package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.images.disk.Images;
import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A guest that moves from process to process while it works, saved in each and restored. */
@Timeout(900)
class RestoreTest {
    /** Prints a chain of checksums, so that no number can be right unless all before were. */
    private static final String CHAIN =
            "x=0; for i in $(seq 400); do x=$(echo $x $i | md5sum); echo $i $x; done";

    private static final int ROUNDS = 14;

    /** So often a guest is saved before it may come to its end. */
    private static final int SAVES = Seeds.all() ? 20 : 5;

    private static final int END_MILLIS = 600_000;

    /**
     * Writes to a disk and to a file system on another one, and compares with memory what is there,
     * not in the page cache.
     */
    private static final String DISKS =
            """
            mkdir -p /mnt /tmp/n; mount -t ext4 /dev/vdb /mnt; cat /mnt/hello
            for i in $(seq %d); do
              s=$((i %% 7))
              seq $i $((i + 9999)) >/tmp/n/$s
              dd if=/tmp/n/$s of=/dev/vda bs=4k seek=$((s * 20 + 3)) conv=notrunc 2>/dev/null
              cp /tmp/n/$s /mnt/new; mv /mnt/new /mnt/$s
              sync; echo 3 >/proc/sys/vm/drop_caches
              for f in /tmp/n/*; do
                k=${f##*/}
                cmp $f /mnt/$k || echo wrong file $k
                dd if=/dev/vda bs=4k skip=$((k * 20 + 3)) count=20 2>/dev/null \\
                  | head -c $(wc -c <$f) | cmp $f - || echo wrong place $k
              done
              echo round $i
            done
            umount /mnt && echo all right
            """
                    .formatted(ROUNDS);

    @TempDir Path folder = Path.of("");
    private int generations;

    private static Random random() {
        return new Random(Seeds.seed("RestoreTest"));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    @LongTest
    void guest_savedInTheMiddle_goesOnInAnotherProcess(int cpus) throws Exception {
        SavedGuest guest = new SavedGuest(folder, cpus, CHAIN);
        assertThat(runToTheEnd(guest, 0, random())).contains("\n400 ");
    }

    @Test
    @LongTest
    void guestAtWorkOnDisks_findsThemAsTheyWere() throws Exception {
        Random random = random();
        Images.createRaw(folder.resolve("disk"), 16 << 20);
        try (Spool spool = Spool.in(folder, 1 << 20)) {
            FileTree tree = new FileTree(spool);
            tree.file("hello", 0644, "hello\n".getBytes(StandardCharsets.US_ASCII));
            Ext4Writer.write(tree, folder.resolve("base"), 32 << 20, new UUID(1, 2), "x", 0);
        }
        SavedGuest guest = new SavedGuest(folder, 2, DISKS);
        assertThat(runToTheEnd(guest, 0, random))
                .contains("hello", "round " + ROUNDS, "all right")
                .doesNotContain("wrong");
        // Others have gone on from there, each with disks of its own.
        assertThat(runToTheEnd(guest, 1, random)).contains("all right").doesNotContain("wrong");
    }

    /** Runs it from a generation on, through others; what it has printed. */
    private String runToTheEnd(SavedGuest guest, int start, Random random) throws Exception {
        StringBuilder printed = new StringBuilder();
        int from = start;
        int status = SavedGuest.SAVED;
        for (int saves = 0; status == SavedGuest.SAVED; saves++) {
            int to = ++generations;
            int millis = saves < SAVES ? 2000 + random.nextInt(4000) : END_MILLIS;
            SavedGuest.Result result = guest.run(from, to, millis);
            printed.append(result.printed());
            status = result.status();
            if (from > 0) {
                compare(guest.saved(from), guest.again(from));
                delete(guest.again(from));
            }
            if (from > 1) {
                delete(guest.saved(from));
            }
            from = to;
        }
        assertThat(status).as(printed.toString()).isZero();
        return printed.toString();
    }

    private static void delete(Path folder) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
            for (Path file : files) {
                Files.delete(file);
            }
        }
        Files.delete(folder);
    }

    private static void compare(Path saved, Path again) throws Exception {
        SavedGuest.assertSame(saved, again);
        for (int i = 0; Files.exists(SavedDisk.file(saved, i)); i++) {
            byte[] content = SavedDisk.content(SavedDisk.file(saved, i));
            assertThat(Arrays.mismatch(SavedDisk.content(SavedDisk.file(again, i)), content))
                    .as("disk %d of %s", i, saved)
                    .isEqualTo(-1);
            if (i == 1) {
                SavedDisk.checkFileSystem(content, saved.resolve("raw"), true);
            }
        }
    }
}
