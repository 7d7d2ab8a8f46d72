package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.share.Errno.ENOENT;
import static io.queztl.devices.virtio.fs.FuseLayout.*;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.devices.share.Share;
import io.queztl.testkit.random.Seeds;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class FuseConfinementTest extends FuseFixture {
    private Path outside() throws Exception {
        Path outside = Files.createDirectory(temporary.resolve("outside"));
        Files.writeString(outside.resolve("secret"), "secret");
        Files.createSymbolicLink(shared.resolve("out"), outside);
        return outside;
    }

    @Test
    void namesAndLinks_leadNowhereElse() throws Exception {
        Path outside = outside();
        for (String name : List.of("..", ".", "", "../outside", "out/secret")) {
            assertThat(errno(LOOKUP, ROOT_ID, name)).as(name).isEqualTo(EINVAL);
        }
        assertThat(errno(LOOKUP, lookUp("out"), "secret")).isEqualTo(ESTALE);
        assertThat(errno(OPEN, lookUp("out"), 0, 0)).isEqualTo(EINVAL);
        assertThat(errno(CREATE, lookUp("out"), O_RDWR, 0600, 0L, "new")).isEqualTo(ENOTDIR);
        assertThat(errno(TMPFILE, lookUp("out"), O_RDWR, 0600, 0L, "/")).isEqualTo(ENOTDIR);

        long directory = ok(MKDIR, ROOT_ID, 0755, 0, "dir").getLong();
        Files.delete(shared.resolve("dir"));
        Files.createSymbolicLink(shared.resolve("dir"), outside);
        assertThat(errno(LOOKUP, directory, "secret")).isEqualTo(ENOENT);
        assertThat(ok(GETATTR, directory, 0, 0, 0L).getInt(OUT_HEADER + 16 + 64))
                .as("links")
                .isZero();
    }

    @Test
    void directoryThatTheHostMovesOutside_isStale() throws Exception {
        long directory = ok(MKDIR, ROOT_ID, 0755, 0, "dir").getLong();
        long inner = ok(MKDIR, directory, 0755, 0, "inner").getLong();
        Path moved = Files.move(shared.resolve("dir"), outside().resolve("dir"));
        Files.writeString(moved.resolve("secret"), "secret");
        Files.createSymbolicLink(shared.resolve("dir"), moved);
        assertThat(errno(LOOKUP, directory, "secret")).isEqualTo(ESTALE);
        assertThat(errno(MKDIR, inner, 0755, 0, "new")).isEqualTo(ESTALE);
    }

    @Test
    void setIdBitsAndDevices_areOnlyNoted() throws Exception {
        int mode = OUT_HEADER + 40 + 60;
        assertThat(ok(MKNOD, ROOT_ID, 024600, 0x103, 0L, "null").getInt(mode)).isEqualTo(024600);
        assertThat(Files.getAttribute(shared.resolve("null"), "unix:mode")).isEqualTo(0100600);
        assertThat(errno(RENAME2, ROOT_ID, (long) ROOT_ID, 4L, "file", "whiteout"))
                .isEqualTo(EINVAL);
    }

    @Test
    void openFile_staysWhatItIs_whenTheHostReplacesIt() throws Exception {
        long node = lookUp("file");
        long old = open("file");
        Path other = Files.writeString(shared.resolve("other"), "new");
        Files.move(other, shared.resolve("file"), StandardCopyOption.REPLACE_EXISTING);
        assertThat(lookUp("file")).isNotEqualTo(node);
        assertThat(read(old)).isEqualTo("content");
        assertThat(read(open("file"))).isEqualTo("new");
    }

    @Test
    void readOnlyVolume_isWritableOnlyUntilItIsFilled_andByOneVmAtATime() throws Exception {
        replaceDevice(share(true, true));
        ok(MKDIR, ROOT_ID, 0755, 0, "filled");
        Share other = share(false, true);
        assertThat(other.mayServe()).isFalse();
        ok(DESTROY, 0);
        assertThat(other.mayServe()).isTrue();
        assertThat(errno(MKDIR, ROOT_ID, 0755, 0, "later")).isEqualTo(EROFS);
        assertThat(errno(OPEN, lookUp("file"), O_RDWR, 0)).isEqualTo(EROFS);
    }

    @Test
    void restoredGuest_mayFillOnlyIfItHadMountedNothing() throws Exception {
        VirtioFsState before = ((VirtioFs) device).state();
        ok(INIT, 0, MAJOR, MINOR, 0, 0);
        VirtioFsState after = ((VirtioFs) device).state();
        Share empty = share(true, true);
        VirtioFs restored = closedLater(new VirtioFs("restored", memory, empty, "tag", 1, gate));
        restored.restore(before);
        assertThat(empty.writable()).isTrue();
        restored.restore(after);
        assertThat(empty.writable()).isFalse();
    }

    @Test
    void stateThatLies_opensNothingItShouldNot() throws Exception {
        long handle = open("file");
        VirtioFsState s = ((VirtioFs) device).state();
        Share readOnly = share(true, false);
        replaceDevice(readOnly);
        VirtioFs fs = (VirtioFs) device;
        fs.restore(
                new VirtioFsState(
                        s.common(),
                        true,
                        s.nodes(),
                        s.files(),
                        s.locks(),
                        s.waiting(),
                        s.folder(),
                        s.deleted(),
                        s.leased(),
                        0,
                        null,
                        null,
                        null,
                        null));
        assertThat(readOnly.writable()).isFalse();
        assertThat(fs.state().files())
                .containsExactly(new VirtioFsState.File(handle, 0, O_RDWR, F_UNLCK, 0, 0));
        List<VirtioFsState.Node> out =
                List.of(new VirtioFsState.Node(2, "../outside", 040000, 1, 0, 0));
        assertThatThrownBy(() ->
                        fs.restore(
                                new VirtioFsState(
                                        s.common(),
                                        false,
                                        out,
                                        List.of(),
                                        List.of(),
                                        List.of(),
                                        null,
                                        null,
                                        false,
                                        0,
                                        null,
                                        null,
                                        null,
                                        null)))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void randomRequests_getRepliesAndChangeNothingOutside() throws Exception {
        Path outside = outside();
        Object[] values = {
            0, 1, 2, -1, 0777, 0L, 1L, 2L, 3L, 4L, -1L, "file", "out", "secret", "a"
        };
        Random random = new Random(Seeds.seed("FuseConfinementTest.random"));
        for (int i = 0; i < 3000; i++) {
            int opcode = i % 8 == 0 ? LOOKUP : random.nextInt(TMPFILE + 1);
            if (opcode == SETLKW || opcode == FALLOCATE || opcode == SYNCFS) {
                continue; // They may wait for ever, fill the disk, or take long.
            }
            Object[] arguments = new Object[1 + random.nextInt(14)];
            for (int a = 0; a < arguments.length; a++) {
                arguments[a] = values[random.nextInt(values.length)];
            }
            if (opcode == FORGET) {
                arguments[0] = 1L;
            }
            send(message(opcode, 1 + random.nextInt(4), arguments));
        }
        assertThat(device.lastError()).isNull();
        assertThat(outside.toFile().list()).containsExactly("secret");
        assertThat(outside.resolve("secret")).hasContent("secret");
        // Without root, JUnit cannot delete an unreadable directory whose name is not UTF-8.
        Process chmod = new ProcessBuilder("chmod", "-R", "u+rwX", shared.toString()).start();
        assertThat(chmod.waitFor(Duration.ofMinutes(1))).isTrue();
    }
}
