package io.queztl.devices.virtio.fs;

import static io.queztl.devices.virtio.fs.FuseLayout.GETATTR;
import static io.queztl.devices.virtio.fs.FuseLayout.OUT_HEADER;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.share.Share;
import io.queztl.linux.HostFolder.Entry;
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
                while (user % 25 == 1 && file.status().changedRecently()) {
                    Thread.sleep(5);
                }
                assertThat(owner(node)).isEqualTo(user);
                assertThat(owner(node)).as("the second time").isEqualTo(user);
            }
        }
    }
}
