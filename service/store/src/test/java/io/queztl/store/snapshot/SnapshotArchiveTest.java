package io.queztl.store.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.files.FileTrees;
import io.queztl.linux.HostFile;
import io.queztl.testkit.random.Seeds;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What was exported comes back the same; what anybody else has made of it does no harm. */
class SnapshotArchiveTest {
    private static final long LIMIT = 1 << 30;

    @TempDir Path folder = Path.of("");

    /** A folder with a sparse file that has data at random places. */
    private Path saved(Random random) throws IOException {
        Path saved = Files.createDirectory(folder.resolve("saved"));
        Files.writeString(saved.resolve("snapshot.json"), "{}");
        Files.write(saved.resolve("state"), new byte[0]);
        Path memory = Files.createFile(saved.resolve("memory"));
        try (HostFile file = HostFile.open(memory.toString(), false);
                Arena arena = Arena.ofConfined()) {
            file.setLength(8 << 20);
            for (int i = 0; i < 20; i++) {
                byte[] bytes = new byte[random.nextInt(10_000)];
                random.nextBytes(bytes);
                MemorySegment data = arena.allocate(bytes.length + 1);
                data.asSlice(0, bytes.length).copyFrom(MemorySegment.ofArray(bytes));
                file.writeAll(random.nextInt(8 << 20), data);
            }
            file.setLength(8 << 20);
        }
        return saved;
    }

    private void read(byte[] archive, Path to) throws IOException {
        SnapshotArchive.read(new ByteArrayInputStream(archive), to, LIMIT, name -> LIMIT);
    }

    private static byte[] plain(Path saved) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ArchiveWriter writer = new ArchiveWriter(out);
        writer.add(saved.resolve("snapshot.json"));
        writer.add(saved.resolve("memory"));
        writer.add(saved.resolve("state"));
        writer.end();
        return out.toByteArray();
    }

    @Test
    void files_comeBackTheSame() throws Exception {
        Path saved = saved(new Random(Seeds.seed("SnapshotArchiveTest")));
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        SnapshotArchive.write(saved, out);
        for (byte[] archive : new byte[][] {out.toByteArray(), plain(saved)}) {
            assertThat(archive).hasSizeLessThan(4 << 20);
            Path back = folder.resolve("back");
            read(archive, back);
            for (String name : new String[] {"snapshot.json", "memory", "state"}) {
                assertThat(Files.mismatch(saved.resolve(name), back.resolve(name)))
                        .as(name)
                        .isEqualTo(-1);
            }
            FileTrees.deleteQuietly(back);
        }
    }

    @Test
    void namesOfOtherPlaces_areRefused() throws Exception {
        byte[] good = plain(saved(new Random(1)));
        String text = new String(good, StandardCharsets.ISO_8859_1);
        for (String name : new String[] {"../mem", "/emory", "diskx."}) {
            String forged = text.replace("sparse.name=memory", "sparse.name=" + name);
            assertThatThrownBy(() ->
                            read(
                                    forged.getBytes(StandardCharsets.ISO_8859_1),
                                    folder.resolve(name.replaceAll("\\W", "x"))))
                    .isInstanceOf(IOException.class)
                    .hasMessage("it has a file that does not belong in a snapshot");
        }
    }

    @Test
    void damagedArchives_areReadOrRefusedAndDoNothingElse() throws Exception {
        long seed = Seeds.seed("SnapshotArchiveTest");
        Path saved = saved(new Random(seed));
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        SnapshotArchive.write(saved, out);
        byte[][] good = {out.toByteArray(), plain(saved)};
        Path inner = Files.createDirectory(folder.resolve("inner"));
        for (int i = 0; i < (Seeds.all() ? 20_000 : 200); i++) {
            Random random = new Random(seed + i);
            byte[] bytes = good[i % 2].clone();
            for (int n = random.nextInt(4); n >= 0; n--) {
                // Most of what is not data lies at the start.
                int at = random.nextInt(random.nextBoolean() ? bytes.length : 4096);
                bytes[at] = (byte) random.nextInt();
            }
            if (random.nextInt(4) == 0) {
                bytes = Arrays.copyOf(bytes, random.nextInt(bytes.length));
            }
            Path to = inner.resolve("to");
            try {
                read(bytes, to);
            } catch (IOException e) {
                assertThat(e).as("replay with -Dqueztl.seed=%d", seed + i).hasMessageMatching(".+");
            }
            FileTrees.deleteQuietly(to);
            try (var left = Files.list(inner)) {
                assertThat(left).isEmpty();
            }
        }
    }
}
