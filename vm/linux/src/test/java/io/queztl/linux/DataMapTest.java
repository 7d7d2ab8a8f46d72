package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A file that is written in full has no holes to report, on any file system. */
class DataMapTest {
    private static final long UNIT = 64 << 10;
    private static final long SIZE = DataMap.MIN_FILE_BYTES + 100;

    /** What version 1 has stored for this test's file. */
    private static final String STORED =
            "515a4441544100010000000002000064000000003b9aca0006" + "00".repeat(63) + "0190e0d01f";

    @TempDir Path folder = Path.of("");
    private Path file = folder;

    @BeforeEach
    void writeFile() throws IOException {
        byte[] content = new byte[(int) SIZE];
        Arrays.fill(content, (byte) 1);
        file = Files.write(folder.resolve("disk"), content);
        Files.setLastModifiedTime(file, FileTime.fromMillis(1000));
        DataMap map = new DataMap();
        map.add(2 * UNIT - 1, 2);
        map.add(SIZE - 1, 1);
        map.store(file);
    }

    private static long firstData(Path path) {
        try (HostFile open = HostFile.open(path.toString(), true)) {
            return open.nextData(0);
        }
    }

    @Test
    void storedMap_hasTheFormat_andAnswersInPlaceOfTheFileSystem() {
        assertThat(DataMap.beside(file)).hasBinaryContent(HexFormat.of().parseHex(STORED));
        try (HostFile open = HostFile.open(file.toString(), true)) {
            assertThat(
                            List.of(
                                    open.nextData(0),
                                    open.nextData(UNIT + 5),
                                    open.nextHole(UNIT),
                                    open.nextData(3 * UNIT),
                                    open.nextHole(SIZE - 1),
                                    open.nextData(SIZE)))
                    .containsExactly(UNIT, UNIT + 5, 3 * UNIT, SIZE - 100, SIZE, -1L);
        }
    }

    @Test
    void fileThatIsWritableOrWasModified_usesNoMap() throws IOException {
        try (HostFile open = HostFile.open(file.toString(), false)) {
            assertThat(open.nextData(0)).isZero();
        }
        Files.setLastModifiedTime(file, FileTime.fromMillis(1001));
        assertThat(firstData(file)).isZero();
    }

    @Test
    void damagedOrTruncatedMap_isIgnored() throws IOException {
        byte[] stored = HexFormat.of().parseHex(STORED);
        for (int i = 0; i < stored.length; i++) {
            byte[] damaged = stored.clone();
            damaged[i] ^= 4;
            for (byte[] content : List.of(damaged, Arrays.copyOf(stored, i))) {
                Files.write(DataMap.beside(file), content);
                assertThat(firstData(file)).as("byte " + i).isZero();
            }
        }
    }

    @Test
    void newNameOfTheFile_getsTheMap() throws IOException {
        Path link = Files.createLink(folder.resolve("base"), file);
        DataMap.copy(file, link);
        assertThat(firstData(link)).isEqualTo(UNIT);
        assertThat(DataMap.fingerprint(link)).isNotZero().isEqualTo(DataMap.fingerprint(file));
    }

    @Test
    void fileWhoseHolesAreReported_getsNoMap() throws IOException {
        Path sparse = Files.createFile(folder.resolve("sparse"));
        try (HostFile open = HostFile.open(sparse.toString(), false)) {
            open.setLength(SIZE);
        }
        new DataMap().store(sparse);
        assertThat(DataMap.beside(sparse)).doesNotExist();
    }
}
