package io.queztl.devices.virtio.fs;

import static io.queztl.devices.virtio.fs.FuseLayout.GETATTR;
import static io.queztl.devices.virtio.fs.FuseLayout.OUT_HEADER;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.share.DefaultOwner;
import io.queztl.devices.share.Share;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder;
import io.queztl.linux.HostFolder.Entry;
import java.nio.file.Files;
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
