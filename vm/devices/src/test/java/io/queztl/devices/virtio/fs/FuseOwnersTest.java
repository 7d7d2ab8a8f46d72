package io.queztl.devices.virtio.fs;

import static io.queztl.devices.virtio.fs.FuseLayout.GETATTR;
import static io.queztl.devices.virtio.fs.FuseLayout.OUT_HEADER;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.share.DefaultOwner;
import io.queztl.devices.share.Errno;
import io.queztl.devices.share.LinkOwners;
import io.queztl.devices.share.Share;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder;
import io.queztl.linux.HostFolder.Entry;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;

class FuseOwnersTest extends FuseFixture {
    /** The offset of {@code uid} in {@code fuse_attr_out}. */
    private static final int USER = 84;

    private int owner(long node) throws Exception {
        return ok(GETATTR, node, 0, 0, 0L).getInt(OUT_HEADER + USER);
    }

    @Test
    void chownByAnotherVm_isSeenAtOnce_alsoAfterTheOwnerWasCached() throws Exception {
        long node = lookUp("file");
        Share other = share(false, false);
        try (Entry file = other.folder().find("file")) {
            for (int user = 1; user <= 100; user++) {
                other.notes().change(file, user, null, null);
                if (user % 25 == 1) {
                    Awaitility.await("an old change time")
                            .until(() -> !file.status().changedRecently());
                }
                assertThat(owner(node)).isEqualTo(user);
                assertThat(owner(node)).as("the second time").isEqualTo(user);
            }
        }
    }

    private void mountAsVolume(int user) {
        HostFolder folder = closedLater(open(shared));
        replaceDevice(
                closedLater(
                        new Share(
                                folder,
                                false,
                                DefaultOwner.ofVolume(folder, user, user, true),
                                false,
                                warnings::add)));
    }

    @Test
    void volumeOfAnEarlierVersion_belongsToItsNextUser_notToRoot() throws Exception {
        mountAsVolume(0);
        assertThat(owner(lookUp("file"))).isZero();
        ok(FuseLayout.MKDIR, FuseLayout.ROOT_ID, 0700, 0, "backup");
        for (int user : new int[] {999, 0, 1000}) {
            mountAsVolume(user);
            assertThat(owner(lookUp("file"))).isEqualTo(999);
            assertThat(owner(lookUp("backup"))).isZero();
        }
    }

    @Test
    void chownThatStoresNothingOnTheHost_renewsTheChangeTime() throws Exception {
        Files.createSymbolicLink(shared.resolve("link"), shared.resolve("none"));
        for (String name : new String[] {"link", "file"}) {
            try (Entry file = share(false, false).folder().find(name)) {
                Awaitility.await("an old change time")
                        .until(() -> !file.status().changedRecently());
                FileStatus before = file.status();
                int user = name.equals("link") ? 77 : 0;
                ok(FuseLayout.SETATTR, lookUp(name), FuseLayout.SET_USER, new byte[72], user, 0, 0);
                FileStatus after = file.status();
                assertThat(after.changed() * 1_000_000_000 + after.changedNanos())
                        .as(name)
                        .isGreaterThan(before.changed() * 1_000_000_000 + before.changedNanos());
                assertThat(after.modifiedNanos()).isEqualTo(before.modifiedNanos());
            }
        }
    }

    private void makeLink(long directory, String name, int user) throws Exception {
        long link = ok(FuseLayout.SYMLINK, directory, name, "target").getLong();
        ok(FuseLayout.SETATTR, link, FuseLayout.SET_USER, new byte[72], user, 0, 0);
    }

    /**
     * The next VM finds the link as in a copy of the folder, which has only the directories'
     * attributes.
     */
    private int ownerInCopy(String path) throws Exception {
        Files.delete(shared.resolve(path));
        Files.createSymbolicLink(shared.resolve(path), Path.of("target"));
        Share next = share(true, false);
        try (Entry link = next.folder().find(path)) {
            return next.notes().of(link, link.status()).user();
        }
    }

    @Test
    void ownersOfLinks_followTheirNames_andAreStoredInTheirDirectories() throws Exception {
        long sub = ok(FuseLayout.MKDIR, FuseLayout.ROOT_ID, 0777, 0, "sub").getLong();
        for (int user = 1; user <= 4; user++) {
            makeLink(FuseLayout.ROOT_ID, "l" + user, user);
        }
        ok(FuseLayout.RENAME, FuseLayout.ROOT_ID, sub, "l1", "moved");
        ok(FuseLayout.RENAME2, FuseLayout.ROOT_ID, 1L, 2L, "l2", "l3");
        ok(FuseLayout.LINK, sub, lookUp("l4"), "linked");
        ok(FuseLayout.UNLINK, FuseLayout.ROOT_ID, "l4");
        assertThat(ownerInCopy("sub/moved")).isEqualTo(1);
        assertThat(ownerInCopy("l2")).isEqualTo(3);
        assertThat(ownerInCopy("l3")).isEqualTo(2);
        assertThat(ownerInCopy("sub/linked")).isEqualTo(4);
        for (String gone : new String[] {"l1", "l4"}) {
            Files.createFile(shared.resolve(gone));
            assertThat(ownerInCopy(gone)).isZero();
        }
    }

    @Test
    void directoryWithManyLinks_dropsThoseThatAreGone_andThenGetsAHiddenFolder() throws Exception {
        long sub = ok(FuseLayout.MKDIR, FuseLayout.ROOT_ID, 0777, 0, "sub").getLong();
        Path hidden = shared.resolve("sub").resolve(LinkOwners.FOLDER);
        makeLink(sub, "gone", 7);
        Files.delete(shared.resolve("sub/gone"));
        for (int i = 0; i < 510; i++) {
            makeLink(sub, "l" + i, 7);
        }
        assertThat(hidden).doesNotExist();
        makeLink(sub, "removed", 7);
        ok(FuseLayout.UNLINK, sub, "removed");
        assertThat(hidden).doesNotExist();
        makeLink(sub, "last", 8);
        ok(FuseLayout.RENAME, sub, sub, "last", "moved");
        assertThat(ownerInCopy("sub/l509")).isEqualTo(7);
        assertThat(ownerInCopy("sub/moved")).isEqualTo(8);
        assertThat(errno(FuseLayout.RMDIR, FuseLayout.ROOT_ID, "sub")).isEqualTo(Errno.ENOTEMPTY);

        try (Stream<Path> all = Files.list(shared.resolve("sub"))) {
            for (Path link : all.filter(Files::isSymbolicLink).toList()) {
                Files.delete(link);
            }
        }
        assertThat(hidden).isNotEmptyDirectory();
        assertThat(errno(FuseLayout.LOOKUP, sub, LinkOwners.FOLDER)).isEqualTo(Errno.EINVAL);
        long handle = ok(FuseLayout.OPENDIR, sub, 0, 0).getLong();
        assertThat(
                        StandardCharsets.ISO_8859_1
                                .decode(ok(FuseLayout.READDIR, sub, handle, 0L, 4096))
                                .toString())
                .doesNotContain(LinkOwners.FOLDER);
        ok(FuseLayout.RMDIR, FuseLayout.ROOT_ID, "sub");
        assertThat(warnings).isEmpty();
    }

    @Test
    void newFileOfTheHost_doesNotInheritTheOwnerOfADeletedLink() throws Exception {
        long link = ok(FuseLayout.SYMLINK, FuseLayout.ROOT_ID, "link", "file").getLong();
        ok(FuseLayout.SETATTR, link, FuseLayout.SET_USER, new byte[72], 77, 0, 0);
        assertThat(owner(link)).isEqualTo(77);
        ok(FuseLayout.UNLINK, FuseLayout.ROOT_ID, "link");
        send(message(FuseLayout.FORGET, link, 1L));
        Files.createSymbolicLink(shared.resolve("next"), shared);
        assertThat(owner(lookUp("next"))).isZero();
    }
}
