package io.queztl.devices.virtio.fs;

import static io.queztl.devices.virtio.fs.Twins.PAGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.images.disk.ScatterList;
import io.queztl.linux.HostFile;
import io.queztl.testkit.random.Seeds;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The write-back of a file of which the guest has more pages than there are twins. */
class TwinsTest {
    private static final int NODE = 1, PAGES = 16, BYTES = PAGES * PAGE;

    private final Random random = new Random(Seeds.seed("TwinsTest"));
    private final byte[] expected = new byte[BYTES];
    private final MemorySegment guest = Arena.ofAuto().allocate(BYTES);
    @TempDir Path folder = Path.of("");
    private HostFile host;
    private Twins twins;

    @BeforeEach
    void readAllPages() throws Exception {
        random.nextBytes(expected);
        host = HostFile.open(Files.write(folder.resolve("file"), expected).toString(), false);
        twins = new Twins(_ -> host, 2, () -> {});
        twins.add(NODE);
        read(0, BYTES);
    }

    @AfterEach
    void close() {
        host.close();
    }

    private ScatterList cached(int offset, int bytes) {
        return ScatterList.of(guest.asSlice(offset, bytes));
    }

    private void read(int offset, int bytes) {
        host.readAll(offset, guest.asSlice(offset, bytes));
        twins.cached(NODE, offset, cached(offset, bytes), bytes);
    }

    private void store(int at) {
        guest.set(ValueLayout.JAVA_BYTE, at, ++expected[at]);
    }

    private void writeOnHost(int at) {
        host.writeCopy(at, MemorySegment.ofArray(new byte[] {++expected[at]}));
    }

    private boolean writeBack(int offset, int bytes, boolean alone) {
        return twins.writeBack(NODE, offset, cached(offset, bytes), host, alone);
    }

    private void assertHostIsAsExpected() throws Exception {
        assertThat(Arrays.mismatch(Files.readAllBytes(folder.resolve("file")), expected))
                .isEqualTo(-1);
    }

    @Test
    void randomChangesOfBothSides_areMerged() throws Exception {
        for (int round = 0; round < 100; round++) {
            for (int page = 0; page < BYTES; page += PAGE) {
                int at = page + random.nextInt(PAGE);
                store(at);
                twins.cached(NODE, at, cached(at, 1), 1);
                host.writeAll(at, guest.asSlice(at, 1));
            }
            for (int page = 0; page < BYTES; page += PAGE) {
                boolean both = random.nextBoolean();
                for (int i = random.nextInt(both ? 5 : 9000); i > 0; i--) {
                    store(page + (both ? 4 * random.nextInt(PAGE / 4) : random.nextInt(PAGE)));
                    if (both) {
                        writeOnHost(page + 4 * random.nextInt(PAGE / 4) + 2);
                    }
                }
            }
            assertThat(writeBack(0, BYTES, false)).isTrue();
            assertHostIsAsExpected();
            read(0, BYTES);
        }
    }

    @Test
    void onlyWriter_needNotReadItsPagesAgain() throws Exception {
        for (int round = 0; round < 50; round++) {
            int bytes = random.nextBoolean() ? BYTES : PAGE * random.nextInt(1, PAGES);
            for (int i = random.nextInt(BYTES); i > 0; i--) {
                store(random.nextInt(bytes));
            }
            assertThat(writeBack(0, bytes, false)).isTrue();
            assertHostIsAsExpected();
        }
    }

    @Test
    void pageThatCannotBeMerged_isReportedAndLeftOut() throws Exception {
        for (int at = 0; at < 100; at += 2) {
            writeOnHost(at);
        }
        guest.set(ValueLayout.JAVA_BYTE, 200, (byte) (expected[200] + 1));
        store(PAGE);
        assertThat(writeBack(0, BYTES, true)).isFalse();
        assertHostIsAsExpected();
    }

    @Test
    void unknownPage_isWrittenOnlyByTheOnlyWriter() throws Exception {
        twins.remove(NODE);
        twins.add(NODE);
        guest.set(ValueLayout.JAVA_BYTE, 0, (byte) (expected[0] + 1));
        assertThat(writeBack(0, PAGE, false)).isFalse();
        store(PAGE);
        assertThat(writeBack(PAGE, PAGE, true)).isTrue();
        assertHostIsAsExpected();
    }
}
