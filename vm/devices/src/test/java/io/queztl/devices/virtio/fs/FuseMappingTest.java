package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.EIO;
import static io.queztl.devices.virtio.fs.FuseLayout.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.linux.HostFile;
import io.queztl.testkit.random.Seeds;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** What a guest's appends and stores to mappings do to the host's file. */
class FuseMappingTest extends FuseFixture {
    private static final int PAGE = 4096;

    private void write(long handle, long offset, int flags, byte[] data) throws Exception {
        assertThat(ok(WRITE, 0, handle, offset, data.length, flags, 0L, O_RDWR, 0, data).getInt())
                .isEqualTo(data.length);
    }

    private byte[] readPage(long handle) throws Exception {
        ByteBuffer reply = ok(READ, 0, handle, 0L, PAGE, 0);
        return Arrays.copyOfRange(reply.array(), OUT_HEADER, OUT_HEADER + PAGE);
    }

    private int openFlags(int flags) throws Exception {
        return ok(OPEN, lookUp("file"), flags, 0).getInt(OUT_HEADER + 8);
    }

    @Test
    void fileForAppending_bypassesTheCache_unlessItCouldNotBeMappedThen() throws Exception {
        assertThat(openFlags(O_WRONLY)).isZero();
        assertThat(openFlags(O_WRONLY | O_APPEND)).isEqualTo(DIRECT_IO);
        assertThat(openFlags(O_RDWR | O_APPEND)).isZero();
        ok(INIT, 0, MAJOR, MINOR, 0, INIT_EXT, DIRECT_IO_ALLOW_MMAP);
        assertThat(openFlags(O_RDWR | O_APPEND)).isEqualTo(DIRECT_IO);
    }

    /** The guest has the even bytes of a page that it never reads again, and the host the odd. */
    @Test
    void randomStoresAndWrites_undoNothing() throws Exception {
        byte[] expected = new byte[PAGE];
        Files.write(shared.resolve("file"), expected);
        long node = lookUp("file");
        long handle = open("file");
        assertThat(map(handle)).as("drop the pages").isOne();
        assertThat(map(open("file"))).isZero();
        byte[] page = readPage(handle);
        Random random = new Random(Seeds.seed("FuseMappingTest.random"));
        try (RandomAccessFile host = new RandomAccessFile(shared.resolve("file").toFile(), "rw")) {
            for (int step = 0; step < 500; step++) {
                int at = PAGE - 2 * random.nextInt(1, 12);
                byte value = (byte) random.nextInt(3);
                switch (random.nextInt(step < 100 ? 7 : 8)) {
                    case 0, 1, 2 -> page[at] = expected[at] = value;
                    case 3 -> {
                        page[at] = expected[at] = value;
                        write(handle, at, 0, new byte[] {value});
                    }
                    case 4 -> {
                        if (value == 0) {
                            ok(SETATTR, node, SET_SIZE, 0, 0L, (long) at, new byte[64]);
                            ok(SETATTR, node, SET_SIZE, 0, 0L, (long) PAGE, new byte[64]);
                        } else {
                            int keepSize = 1;
                            int mode = HostFile.PUNCH_HOLE | keepSize;
                            ok(FALLOCATE, node, handle, (long) at, (long) PAGE, mode);
                        }
                        Arrays.fill(page, at, PAGE, (byte) 0);
                        Arrays.fill(expected, at, PAGE, (byte) 0);
                    }
                    case 5, 6 -> {
                        write(handle, 0, WRITE_CACHE, page);
                        assertThat(shared.resolve("file")).hasBinaryContent(expected);
                    }
                    default -> {
                        host.seek(at + 1);
                        host.write(expected[at + 1] = value);
                    }
                }
            }
        }
    }

    @Test
    void kernelThatAnnouncesNoMappings_undoesNothingEither() throws Exception {
        patched = false;
        long handle = open("file");
        byte[] page = readPage(handle);
        page[0] = 'X';
        Files.writeString(shared.resolve("file"), "contenT");
        write(handle, 0, WRITE_CACHE, Arrays.copyOf(page, 7));
        assertThat(shared.resolve("file")).hasContent("XontenT");
    }

    private int control(long handle, int command, long argument) throws Exception {
        return ok(IOCTL, 0, handle, 0, command, argument, 0, 0).getInt();
    }

    @Test
    void partsOfAnAnnouncedAppend_areWrittenTogether_orReportedAsTorn() throws Exception {
        Path file = shared.resolve("file");
        long handle = open("file");
        control(handle, VirtioFs.APPENDING, 2);
        write(handle, 7, 0, new byte[] {'a'});
        Files.writeString(file, "-", StandardOpenOption.APPEND);
        write(handle, 8, 0, new byte[] {'b'});
        assertThat(file).hasContent("content-ab");

        control(handle, VirtioFs.APPENDING, 2);
        write(handle, 9, 0, new byte[] {'c'});
        assertThat(control(handle, VirtioFs.APPENDED, 1)).isOne();
        assertThat(file).hasContent("content-abc");

        control(handle, VirtioFs.APPENDING, Integer.MAX_VALUE);
        write(handle, 10, 0, new byte[] {'d'});
        Files.writeString(file, "-", StandardOpenOption.APPEND);
        assertThat(errno(WRITE, 0, handle, 11L, 1, 0, 0L, O_RDWR, 0, new byte[1])).isEqualTo(EIO);
        assertThat(control(handle, VirtioFs.APPENDED, 1)).isEqualTo(-EIO);
        assertThat(warnings).singleElement().asString().contains("a large append");
    }

    @Test
    void stores_neverLengthenAFileThatTheHostHasCut() throws Exception {
        long handle = open("file");
        map(handle);
        byte[] page = readPage(handle);
        page[0] = page[6] = 'X';
        Files.writeString(shared.resolve("file"), "new");
        write(handle, 0, WRITE_CACHE, Arrays.copyOf(page, 7));
        assertThat(shared.resolve("file")).hasContent("Xew");
    }
}
