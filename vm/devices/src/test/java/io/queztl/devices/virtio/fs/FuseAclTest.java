package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.EINVAL;
import static io.queztl.devices.share.Errno.ENODATA;
import static io.queztl.devices.share.Errno.EOPNOTSUPP;
import static io.queztl.devices.share.Errno.EROFS;
import static io.queztl.devices.virtio.fs.FuseLayout.*;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.devices.share.Notes;
import io.queztl.linux.HostFolder;
import io.queztl.linux.HostFolder.Entry;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** How ACLs are stored; {@code RandomFilesTest} compares what a guest sees with a local folder. */
class FuseAclTest extends FuseFixture {
    private static final String ACCESS = "system.posix_acl_access";
    private static final String DEFAULT = "system.posix_acl_default";

    /** Offsets in {@code fuse_attr_out}. */
    private static final int MODE = OUT_HEADER + 76, USER = OUT_HEADER + 84;

    @BeforeEach
    void mount() throws Exception {
        ok(INIT, 0, MAJOR, MINOR, 0, -1, 0);
    }

    /** A list with a mode's permissions, that lets user 33 do everything and the group read. */
    private static byte[] acl(int mode) {
        return entries(1, mode >> 6 & 7, 2, 7, 4, 4, 16, mode >> 3 & 7, 32, mode & 7);
    }

    private static byte[] entries(int... tagsAndPermissions) {
        ByteBuffer b = ByteBuffer.allocate(4 + 4 * tagsAndPermissions.length);
        b.order(ByteOrder.LITTLE_ENDIAN).putInt(2);
        for (int i = 0; i < tagsAndPermissions.length; i += 2) {
            int tag = tagsAndPermissions[i];
            b.putInt(tag | tagsAndPermissions[i + 1] << 16).putInt(tag == 2 ? 33 : -1);
        }
        return b.array();
    }

    private int set(long node, String name, byte[] value) throws Exception {
        return errno(SETXATTR, node, value.length, 0, 0L, name, value);
    }

    private byte[] get(long node, String name) throws Exception {
        ByteBuffer reply = ok(GETXATTR, node, 4096, 0, name);
        return Arrays.copyOfRange(reply.array(), OUT_HEADER, reply.limit());
    }

    private int mode(long node) throws Exception {
        return ok(GETATTR, node, 0, 0, 0L).getInt(MODE) & 07777;
    }

    @Test
    void acl_setsTheMode_followsTheHostsChmod_andStaysForTheNextVm() throws Exception {
        assertThat(set(lookUp("file"), ACCESS, acl(0670))).isZero();
        assertThat(mode(lookUp("file"))).isEqualTo(0670);
        Files.setAttribute(shared.resolve("file"), "unix:mode", 0451);
        replaceDevice(share(true, false));
        mount();
        assertThat(get(lookUp("file"), ACCESS)).isEqualTo(acl(0451));
        assertThat(set(lookUp("file"), ACCESS, acl(0777))).isEqualTo(EROFS);
    }

    @Test
    void acl_meansNothingToTheHost_andIsPartOfACopy() throws Exception {
        assertThat(set(ROOT_ID, ACCESS, acl(0770))).isZero();
        assertThat(set(ROOT_ID, DEFAULT, acl(0770))).isZero();
        try (Entry root = share(false, false).folder().find("")) {
            assertThat(root.attributeNames()).doesNotContain(ACCESS, DEFAULT);
            assertThat(Notes.attributesOfCopy(root, root.status()))
                    .containsOnlyKeys(
                            "user.queztl.guest." + ACCESS, "user.queztl.guest." + DEFAULT);
        }
    }

    @Test
    void aclOfTheHost_isInherited_changedByTheGuest_andPartOfACopy() throws Exception {
        try (Entry root = share(false, false).folder().find("")) {
            root.attribute(DEFAULT, new String(acl(0770), StandardCharsets.ISO_8859_1));
            long file = ok(CREATE, ROOT_ID, O_RDWR, 0666, 022, 0, "new").getLong();
            assertThat(get(file, ACCESS)).isEqualTo(acl(0660));

            assertThat(set(ROOT_ID, DEFAULT, acl(0700))).isZero();
            String changed = new String(acl(0700), StandardCharsets.ISO_8859_1);
            assertThat(root.attribute(DEFAULT)).isEqualTo(changed);
            assertThat(Notes.attributesOfCopy(root, root.status()))
                    .containsEntry("user.queztl.guest." + DEFAULT, changed);
            ok(REMOVEXATTR, ROOT_ID, DEFAULT);
            assertThat(root.attribute(DEFAULT)).isNull();
        }
    }

    @Test
    void defaultAcl_takesThePlaceOfTheUmask() throws Exception {
        long plain = ok(CREATE, ROOT_ID, O_RDWR, 0666, 027, 0, "plain").getLong();
        assertThat(mode(plain)).isEqualTo(0640);
        assertThat(errno(GETXATTR, plain, 0, 0, ACCESS)).isEqualTo(ENODATA);

        assertThat(set(ROOT_ID, DEFAULT, acl(0775))).isZero();
        long directory = ok(MKDIR, ROOT_ID, 0777, 077, "directory").getLong();
        assertThat(get(directory, DEFAULT)).isEqualTo(acl(0775));
        assertThat(get(directory, ACCESS)).isEqualTo(acl(0775));
        for (long file :
                List.of(
                        ok(CREATE, directory, O_RDWR, 0466, 077, 0, "file").getLong(),
                        ok(TMPFILE, directory, O_RDWR, 0466, 077, 0, "/").getLong(),
                        ok(MKNOD, directory, 010466, 0, 077, 0, "fifo").getLong())) {
            assertThat(get(file, ACCESS)).isEqualTo(acl(0464));
            assertThat(errno(GETXATTR, file, 0, 0, DEFAULT)).isEqualTo(ENODATA);
        }
    }

    @Test
    void invalidList_isRefused_andIgnoredWhereItIsStored() throws Exception {
        long node = lookUp("file");
        for (byte[] invalid :
                List.of(
                        new byte[0],
                        entries(),
                        entries(1, 7, 2, 7, 4, 7, 32, 7),
                        entries(4, 7, 1, 7, 32, 7),
                        entries(1, 8, 4, 7, 32, 7),
                        Arrays.copyOf(acl(0), 43))) {
            assertThat(set(node, ACCESS, invalid)).isEqualTo(EINVAL);
        }
        try (Entry file = share(false, false).folder().find("file")) {
            file.attribute("user.queztl.guest." + ACCESS, "damaged");
        }
        assertThat(errno(GETXATTR, node, 0, 0, ACCESS)).isEqualTo(ENODATA);
    }

    @Test
    void restoredMount_hasAclsOnlyIfItsKernelEnforcesThem() throws Exception {
        VirtioFs fs = (VirtioFs) device;
        fs.restore(fs.state());
        assertThat(set(lookUp("file"), ACCESS, acl(0660))).isZero();

        ok(INIT, 0, MAJOR, MINOR, 0, 0);
        fs.restore(fs.state());
        byte[] value = acl(0660);
        assertThat(errno(SETXATTR, lookUp("file"), value.length, 0, ACCESS, value))
                .isEqualTo(EOPNOTSUPP);
        assertThat(ok(LISTXATTR, lookUp("file"), 0, 0).getInt()).isZero();
    }

    @Test
    void fileOfAnotherUser_takesOwnerAndAclFromRootsVm_butNotFromThatUser() throws Exception {
        assumeTrue(HostFolder.user() == 0, "only root can give a file away");
        Path path = Files.setAttribute(shared.resolve("file"), "unix:uid", 1000);
        long node = lookUp("file");
        try (Entry file = share(false, false).folder().find("file")) {
            file.attribute("user.queztl", "0 0 4000 0");
            file.attribute("user.queztl.guest.security.capability", "forged");
            assertThat(ok(GETATTR, node, 0, 0, 0L).getInt(USER)).isEqualTo(1000);

            ok(SETATTR, node, SET_USER, new byte[72], 33, 0, 0);
            assertThat(set(node, ACCESS, acl(0660))).isZero();
            replaceDevice(share(false, false));
            mount();
            assertThat(ok(GETATTR, lookUp("file"), 0, 0, 0L).getInt(USER)).isEqualTo(33);
            assertThat(get(lookUp("file"), ACCESS)).isEqualTo(acl(0660));
            assertThat(Files.getAttribute(path, "unix:uid")).isEqualTo(1000);
            assertThat(Notes.attributesOfCopy(file, file.status()))
                    .containsEntry("user.queztl", "33 0 0 0")
                    .containsOnlyKeys("user.queztl", "user.queztl.guest." + ACCESS);
        }
    }
}
