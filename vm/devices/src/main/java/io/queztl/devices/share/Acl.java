package io.queztl.devices.share;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * A valid POSIX access control list ({@code acl(5)}), in the form of Linux's extended attribute:
 *
 * <pre>
 *   version[4], then for each entry: tag[2] permissions[2] id[4]
 * </pre>
 *
 * The entries are sorted by tag. So the owner's is the first and that of others the last. Before
 * that is the one that the group bits of a mode stand for: the mask, or without one the group's.
 */
final class Acl {
    private static final int VERSION = 2;
    private static final int HEADER = 4, ENTRY = 8, PERMISSIONS = 2, ID = 4;
    private static final int OWNER = 1,
            USER = 2,
            OWNING_GROUP = 4,
            GROUP = 8,
            MASK = 16,
            OTHER = 32;
    private static final int REQUIRED = OWNER | OWNING_GROUP | OTHER;
    private static final int MINIMAL_BYTES = HEADER + 3 * ENTRY;

    /** Linux's FUSE driver reads no more. */
    private static final int MOST_BYTES = 4096;

    private final byte[] bytes;

    private Acl(byte[] bytes) {
        this.bytes = bytes;
    }

    /** Reads an attribute's value, which has a byte in each character; null if it is invalid. */
    static @Nullable Acl parse(String value) {
        byte[] bytes = value.getBytes(StandardCharsets.ISO_8859_1);
        ByteBuffer b = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        if (bytes.length % ENTRY != HEADER || bytes.length > MOST_BYTES || b.getInt(0) != VERSION) {
            return null;
        }
        int tags = 0;
        int last = 0;
        for (int at = HEADER; at < bytes.length; at += ENTRY) {
            int tag = Short.toUnsignedInt(b.getShort(at));
            boolean named = tag == USER || tag == GROUP;
            if (Integer.bitCount(tag) != 1
                    || tag > OTHER
                    || (named ? tag < last || b.getInt(at + ID) == -1 : tag <= last)
                    || (b.getShort(at + PERMISSIONS) & ~7) != 0) {
                return null;
            }
            tags |= tag;
            last = tag;
        }
        int required = (tags & (USER | GROUP)) == 0 ? REQUIRED : REQUIRED | MASK;
        return (tags & required) == required ? new Acl(bytes) : null;
    }

    /** Whether a mode says the same. */
    boolean isMinimal() {
        return bytes.length == MINIMAL_BYTES;
    }

    /** The nine bits of the corresponding mode. */
    int permissions() {
        return bytes[owner()] << 6 | bytes[groupClass()] << 3 | bytes[other()];
    }

    /** The list after a {@code chmod}. */
    Acl withPermissions(int mode) {
        byte[] changed = bytes.clone();
        changed[owner()] = (byte) (mode >> 6 & 7);
        changed[groupClass()] = (byte) (mode >> 3 & 7);
        changed[other()] = (byte) (mode & 7);
        return new Acl(changed);
    }

    /** The list with another ID in the entries of one user and of one group. */
    Acl renumbered(int user, int newUser, int group, int newGroup) {
        ByteBuffer b = ByteBuffer.wrap(bytes.clone()).order(ByteOrder.LITTLE_ENDIAN);
        for (int at = HEADER; at < bytes.length; at += ENTRY) {
            if (b.getShort(at) == USER && b.getInt(at + ID) == user) {
                b.putInt(at + ID, newUser);
            } else if (b.getShort(at) == GROUP && b.getInt(at + ID) == group) {
                b.putInt(at + ID, newGroup);
            }
        }
        return new Acl(b.array());
    }

    private static int owner() {
        return HEADER + PERMISSIONS;
    }

    private int groupClass() {
        return other() - ENTRY;
    }

    private int other() {
        return bytes.length - ENTRY + PERMISSIONS;
    }

    /** The attribute's value. */
    String value() {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }
}
