package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.EEXIST;
import static io.queztl.devices.share.Errno.ENODATA;
import static io.queztl.devices.share.Errno.EOPNOTSUPP;
import static io.queztl.devices.share.Errno.ERANGE;
import static io.queztl.devices.share.Errno.EROFS;
import static io.queztl.devices.virtio.fs.FuseLayout.GETXATTR;
import static io.queztl.devices.virtio.fs.FuseLayout.LISTXATTR;
import static io.queztl.devices.virtio.fs.FuseLayout.REMOVEXATTR;
import static io.queztl.devices.virtio.fs.FuseLayout.SETXATTR;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.linux.HostFolder.Entry;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class FuseExtendedAttributesTest extends FuseFixture {
    private static final int CREATE_ONLY = 1;

    private int set(long node, String name, String value, int flags) throws Exception {
        return errno(
                SETXATTR,
                node,
                value.length(),
                flags,
                name,
                value.getBytes(StandardCharsets.ISO_8859_1));
    }

    private static String text(ByteBuffer reply) {
        return StandardCharsets.ISO_8859_1.decode(reply).toString();
    }

    @Test
    void attribute_isSetListedReadAndRemoved() throws Exception {
        long node = lookUp("file");
        String value = "a\0b".repeat(200);
        assertThat(set(node, "user.a", value, CREATE_ONLY)).isZero();
        assertThat(set(node, "user.a", "again", CREATE_ONLY)).isEqualTo(EEXIST);
        assertThat(ok(GETXATTR, node, 0, 0, "user.a").getInt()).isEqualTo(value.length());
        assertThat(errno(GETXATTR, node, 5, 0, "user.a")).isEqualTo(ERANGE);
        assertThat(text(ok(GETXATTR, node, 4096, 0, "user.a"))).isEqualTo(value);
        assertThat(text(ok(LISTXATTR, node, 4096, 0))).isEqualTo("user.a\0");
        ok(REMOVEXATTR, node, "user.a");
        assertThat(errno(REMOVEXATTR, node, "user.a")).isEqualTo(ENODATA);
        assertThat(errno(GETXATTR, node, 0, 0, "user.a")).isEqualTo(ENODATA);
    }

    @Test
    void namesThatHaveAMeaningOnTheHost_areStoredUnderAPrefix() throws Exception {
        long node = lookUp("file");
        List<String> names =
                List.of("security.capability", "trusted.x", "user.queztl", "user.queztl.format");
        for (String name : names) {
            assertThat(set(node, name, "7 7 0 0", 0)).isZero();
        }
        assertThat(set(node, "system.posix_acl_access", "x", 0)).isEqualTo(EOPNOTSUPP);
        try (Entry file = share(false, false).folder().find("file")) {
            assertThat(file.userAttributes().keySet())
                    .hasSize(4)
                    .allMatch(name -> name.startsWith("user.queztl.guest."));
            file.attribute("user.queztl", "5 5 0 0");
        }
        assertThat(text(ok(LISTXATTR, node, 4096, 0)).split("\0"))
                .containsExactlyInAnyOrderElementsOf(names);
    }

    @Test
    void readOnlyShareAndSymbolicLink_takeNone() throws Exception {
        Path outside = Files.createFile(temporary.resolve("outside"));
        Files.createSymbolicLink(shared.resolve("link"), outside);
        assertThat(set(lookUp("link"), "user.a", "x", 0)).isEqualTo(EOPNOTSUPP);
        replaceDevice(share(true, false));
        assertThat(set(lookUp("file"), "user.a", "x", 0)).isEqualTo(EROFS);
        assertThat(errno(REMOVEXATTR, lookUp("file"), "user.a")).isEqualTo(EROFS);
    }
}
