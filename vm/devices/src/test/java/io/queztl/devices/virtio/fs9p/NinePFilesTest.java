package io.queztl.devices.virtio.fs9p;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs9p.NinePLayout.*;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.devices.virtio.VirtioDeviceState;
import io.queztl.linux.HostFolder;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import org.junit.jupiter.api.Test;

/** What a guest does with the files of a shared folder. */
class NinePFilesTest extends NinePFixture {
    @Test
    void files_areFoundReadAndListed() throws Exception {
        attach();
        go(1, "sub", "deep", "file");
        open(1, 0);
        assertThat(read(1)).isEqualTo("deep");
        go(2);
        open(2, 0);
        assertThat(list(2)).containsExactlyInAnyOrder(".", "..", "hello", "sub", "way-out");
        ByteBuffer partly = ok(walk(0, 3, "sub", "none", "file"));
        assertThat(partly.getShort()).isEqualTo((short) 1);
        assertThat(fails(walk(3, 4))).isEqualTo(EBADF);
        assertThat(fails(walk(0, 3, "none"))).isEqualTo(ENOENT);
        clunk(1);
        assertThat(fails(client.begin(T_READ).u32(1).u64(0).u32(1))).isEqualTo(EBADF);
    }

    @Test
    void files_areMadeWrittenRenamedRemoved() throws Exception {
        attach();
        go(1, "sub");
        ok(client.begin(T_CREATE).u32(1).text("new").u32(2 | O_EXCL).u32(04755).u32(0));
        byte[] data = "written".getBytes(StandardCharsets.US_ASCII);
        ok(client.begin(T_WRITE).u32(1).u64(3).u32(data.length).raw(data));
        ok(client.begin(T_FSYNC).u32(1).u32(0));
        Path made = shared.resolve("sub/new");
        assertThat(Files.readString(made)).isEqualTo("\0\0\0written");
        assertThat(Files.getAttribute(made, "unix:mode")).isEqualTo(0100755);

        // The fid goes on where the file goes, and where its folder goes.
        go(2);
        go(3, "sub");
        ok(client.begin(T_RENAMEAT).u32(3).text("new").u32(2).text("moved"));
        ok(client.begin(T_MKDIR).u32(2).text("dir").u32(0777).u32(0));
        go(4, "dir");
        ok(client.begin(T_RENAMEAT).u32(2).text("moved").u32(4).text("in"));
        ok(client.begin(T_RENAMEAT).u32(2).text("dir").u32(3).text("dir2"));
        ok(
                client.begin(T_SETATTR)
                        .u32(1)
                        .u32(SET_MODE | SET_SIZE)
                        .u32(06600)
                        .u32(0)
                        .u32(0)
                        .u64(4)
                        .u64(0)
                        .u64(0)
                        .u64(0)
                        .u64(0));
        Path last = shared.resolve("sub/dir2/in");
        assertThat(Files.readString(last)).isEqualTo("\0\0\0w");
        assertThat(Files.getAttribute(last, "unix:mode")).isEqualTo(0100600);

        ok(client.begin(T_LINK).u32(2).u32(1).text("other"));
        assertThat(Files.readString(shared.resolve("other"))).isEqualTo("\0\0\0w");
        ok(client.begin(T_UNLINKAT).u32(4).text("in").u32(0));
        assertThat(last).doesNotExist();
        // Open still, although its name is gone.
        assertThat(read(1)).isEqualTo("\0\0\0w");
        assertThat(attributes(1).getLong(SIZE)).isEqualTo(4);
        assertThat(fails(client.begin(T_UNLINKAT).u32(2).text("sub").u32(REMOVE_DIRECTORY)))
                .isEqualTo(39);
        ok(client.begin(T_REMOVE).u32(4));
        assertThat(shared.resolve("sub/dir2")).doesNotExist();
    }

    @Test
    void specialFiles_areNeitherOpenedNorMade() throws Exception {
        Process mkfifo = new ProcessBuilder("mkfifo", shared.resolve("fifo").toString()).start();
        assertThat(mkfifo.waitFor()).isZero();
        attach();
        go(1, "fifo");
        assertThat(fails(client.begin(T_OPEN).u32(1).u32(0))).isEqualTo(EINVAL);
        assertThat(fails(client.begin(T_OPEN).u32(1).u32(2))).isEqualTo(EINVAL);
        go(2);
        assertThat(fails(client.begin(T_CREATE).u32(2).text("fifo").u32(1).u32(0644).u32(0)))
                .isEqualTo(EEXIST);
        for (int type : new int[] {0060000, 0020000, 0010000, 0140000}) {
            String name = "n" + type;
            ok(client.begin(T_MKNOD).u32(2).text(name).u32(type | 0600).u32(4).u32(300).u32(0));
            // The guest has what it asked for, the host an empty file.
            assertThat(shared.resolve(name)).isRegularFile().isEmptyFile();
            go(3, name);
            ByteBuffer a = attributes(3);
            assertThat(a.getInt(MODE)).isEqualTo(type | 0600);
            assertThat(a.getLong(DEVICE)).isEqualTo((type & 0020000) != 0 ? 0x10042c : 0);
            clunk(3);
        }
        assertThat(fails(client.begin(T_MKNOD).u32(2).text("l").u32(0120777).u32(0).u32(0).u32(0)))
                .isEqualTo(EINVAL);
    }

    @Test
    void whatAUserOfTheGuestMakes_isHis_inTheNextVmToo() throws Exception {
        attach();
        ok(client.begin(T_ATTACH).u32(9).u32(NO_FID).text("").text("").u32(1000));
        ok(walk(9, 1, "sub"));
        ok(client.begin(T_CREATE).u32(1).text("own").u32(1).u32(0444).u32(100));
        ok(client.begin(T_MKDIR).u32(9).text("dir").u32(02755).u32(100));
        ok(client.begin(T_SYMLINK).u32(9).text("soft").text("x").u32(100));
        go(2, "hello");
        assertThat(owner(2)).isEqualTo("0:0 100644");
        ok(change(2, SET_USER | SET_GROUP, 0, 33, 44));
        ok(change(2, SET_MODE, 04751, 0, 0));
        assertThat(owner(2)).isEqualTo("33:44 104751");
        assertThat(owner(1)).isEqualTo("1000:100 100444");
        assertThat(Files.getAttribute(shared.resolve("hello"), "unix:mode")).isEqualTo(0100751);
        assertThat(Files.getAttribute(shared.resolve("sub/own"), "unix:mode")).isEqualTo(0100444);
        assertThat(Files.getOwner(shared.resolve("sub/own"))).isEqualTo(Files.getOwner(shared));
        go(3, "soft");
        assertThat(owner(3)).isEqualTo("1000:100 120777");
        assumeThat(Files.getFileStore(shared).supportsFileAttributeView("user"))
                .as("the host keeps extended attributes here")
                .isTrue();
        replaceDevice(HostFolder.open(bytes(shared)), false);
        attach();
        go(1, "sub", "own");
        go(2, "hello");
        go(3, "dir");
        assertThat(owner(1)).isEqualTo("1000:100 100444");
        assertThat(owner(2)).isEqualTo("33:44 104751");
        assertThat(owner(3)).isEqualTo("1000:100 42755");
        ok(change(2, SET_USER | SET_GROUP | SET_MODE, 0644, 0, 0));
        assertThat(
                        Files.getFileAttributeView(
                                        shared.resolve("hello"), UserDefinedFileAttributeView.class)
                                .list())
                .isEmpty();
    }

    private String owner(int fid) throws Exception {
        ByteBuffer a = attributes(fid);
        return "%d:%d %o".formatted(a.getInt(MODE + 4), a.getInt(MODE + 8), a.getInt(MODE));
    }

    /** Says something where the tests do not run as root, whom the host forbids nothing either. */
    @Test
    void guestsRoot_mayDoWhatModesForbid() throws Exception {
        Path sub = shared.resolve("sub");
        Files.setPosixFilePermissions(
                shared.resolve("hello"), PosixFilePermissions.fromString("r--r--r--"));
        Files.setPosixFilePermissions(sub, PosixFilePermissions.fromString("r-xr-xr-x"));
        attach();
        go(1, "hello");
        open(1, 1);
        write(1, 0, "HELLO");
        go(2, "sub");
        ok(client.begin(T_CREATE).u32(2).text("new").u32(1).u32(0644).u32(0));
        go(3, "sub");
        ok(client.begin(T_RENAMEAT).u32(3).text("new").u32(3).text("newer"));
        ok(client.begin(T_UNLINKAT).u32(3).text("newer").u32(0));
        assertThat(shared.resolve("hello")).hasContent("HELLO, guest");
        assertThat(Files.getAttribute(shared.resolve("hello"), "unix:mode")).isEqualTo(0100444);
        assertThat(Files.getAttribute(sub, "unix:mode")).isEqualTo(040555);
        Files.setPosixFilePermissions(sub, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    @Test
    void openFile_renamedOverOrRemoved_isStillThere() throws Exception {
        attach();
        go(1, "hello"); // as a guest's cache of names has it
        go(2, "hello");
        open(2, 2);
        go(3);
        ok(client.begin(T_CREATE).u32(3).text("new").u32(1).u32(0644).u32(0));
        ok(client.begin(T_RENAMEAT).u32(0).text("new").u32(0).text("hello"));
        assertThat(attributes(1).getLong(SIZE)).isEqualTo(12);
        assertThat(attributes(3).getLong(SIZE)).isZero();
        ok(change(1, SET_MODE, 0600, 0, 0));
        ok(client.begin(T_UNLINKAT).u32(0).text("hello").u32(0));
        assertThat(attributes(3).getLong(SIZE)).isZero();
        assertThat(attributes(1).getInt(MODE)).isEqualTo(0100600);
        open(1, 0); // as /proc/self/fd/N of the guest does
        assertThat(read(1)).isEqualTo("hello, guest");
        clunk(2);
        assertThat(attributes(1).getLong(SIZE)).isEqualTo(12);
        clunk(1);
        assertThat(fails(walk(0, 1, "hello"))).isEqualTo(ENOENT);
    }

    @Test
    void appendedData_goesToTheEnd_cachedPagesToTheirPlace() throws Exception {
        attach();
        Path log = Files.writeString(shared.resolve("log"), "one\n");
        go(1, "log");
        open(1, 1 | O_APPEND);
        write(1, 4, "two\n");
        // The host writes to it too, which the guest has not seen yet.
        Files.writeString(log, "HOST\n", StandardOpenOption.APPEND);
        write(1, 8, "three\n");
        assertThat(log).hasContent("one\ntwo\nHOST\nthree\n");
        write(1, 0, "ONE\n");
        assertThat(log).hasContent("ONE\ntwo\nHOST\nthree\n");
    }

    @Test
    void writeOfLinuxBefore419_whoseSizeLacksTheData_isTaken() throws Exception {
        attach();
        go(1, "hello");
        open(1, 1);
        byte[] data = "HELLO".getBytes(StandardCharsets.US_ASCII);
        byte[] message = client.begin(T_WRITE).u32(1).u64(0).u32(data.length).raw(data).end();
        message[0] -= (byte) data.length;
        assertThat(send(message).get()).isEqualTo((byte) (T_WRITE + 1));
        assertThat(shared.resolve("hello")).hasContent("HELLO, guest");
        message = client.begin(T_WRITE).u32(1).u64(0).u32(6).raw(data).end();
        message[0] -= (byte) data.length;
        assertThat(send(message).get()).isEqualTo((byte) R_ERROR);
    }

    @Test
    void restore_withOpenFiles_goesOn() throws Exception {
        attach();
        go(1, "hello");
        open(1, 0);
        go(2, "sub", "deep");
        go(3, "sub", "deep", "file");
        open(3, 0);
        ok(client.begin(T_UNLINKAT).u32(2).text("file").u32(0));
        Virtio9pState saved = ((Virtio9p) device).state();
        assertThat(saved.fids())
                .contains(new FidState(1, "hello", 0, 0), new FidState(3, null, 0, 0));
        send(NinePClient.version());
        assertThat(((Virtio9p) device).state()).isNotEqualTo(saved);
        // As the driver's ring is now, only with what was there before.
        VirtioDeviceState rings = ((Virtio9p) device).state().common();
        ((Virtio9p) device)
                .restore(new Virtio9pState(rings, saved.messageSize(), saved.fids(), null));
        device.resume();
        assertThat(((Virtio9p) device).state().fids()).isEqualTo(saved.fids());
        assertThat(read(1)).isEqualTo("hello, guest");
        assertThat(fails(client.begin(T_READ).u32(3).u64(0).u32(9))).isEqualTo(ESTALE);
    }
}
