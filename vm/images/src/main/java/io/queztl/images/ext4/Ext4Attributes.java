package io.queztl.images.ext4;

import io.queztl.images.partition.DiskFormatException;
import io.queztl.images.tree.FileTree;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Extended attributes as ext4 keeps them: in what an inode has left, or in a block of their own
 * (Linux documentation, filesystems/ext4/attributes.rst).
 */
final class Ext4Attributes {
    private static final int IN_INODE_AT = Ext4Layout.INODE_OLD_BYTES + Ext4Layout.EXTRA_BYTES;
    private static final int ACL_VERSION_OUTSIDE = 2;
    private static final int ACL_VERSION_ON_DISK = 1;
    private static final int ACL_USER = 2;
    private static final int ACL_GROUP = 8;

    /** What names begin with, by the number that the disk has in place of that; empty for none. */
    private static final List<String> SPACES =
            List.of(
                    "",
                    "user.",
                    "system.posix_acl_access",
                    "system.posix_acl_default",
                    "trusted.",
                    "",
                    "security.");

    private record Attribute(int index, byte[] name, byte[] value) {
        int entryBytes() {
            return Ext4Layout.ATTRIBUTE_ENTRY_BYTES + (name.length + 3 & ~3);
        }

        int valueBytes() {
            return value.length + 3 & ~3;
        }

        int hash() {
            int hash = 0;
            for (byte b : name) {
                hash = Integer.rotateLeft(hash, 5) ^ b & 0xff;
            }
            ByteBuffer words = ByteBuffer.allocate(valueBytes()).order(ByteOrder.LITTLE_ENDIAN);
            words.put(value).rewind();
            while (words.hasRemaining()) {
                hash = Integer.rotateLeft(hash, 16) ^ words.getInt();
            }
            return hash;
        }
    }

    private final List<Attribute> attributes = new ArrayList<>();
    private final int entries;
    private final int values;

    /**
     * Takes those that ext4 has a place for; others, such as another system's, are left out.
     *
     * @throws IOException if an access control list is damaged
     */
    Ext4Attributes(Map<String, byte[]> all) throws IOException {
        for (Map.Entry<String, byte[]> each : all.entrySet()) {
            Attribute attribute = attribute(each.getKey(), each.getValue());
            if (attribute != null) {
                attributes.add(attribute);
            }
        }
        attributes.sort(
                Comparator.comparingInt(Attribute::index)
                        .thenComparingInt(a -> a.name.length)
                        .thenComparing(Attribute::name, Arrays::compareUnsigned));
        entries = attributes.stream().mapToInt(Attribute::entryBytes).sum() + 4;
        values = attributes.stream().mapToInt(Attribute::valueBytes).sum();
    }

    private static @Nullable Attribute attribute(String name, byte[] value) throws IOException {
        for (int index = 0; index < SPACES.size(); index++) {
            String space = SPACES.get(index);
            if (!space.isEmpty() && name.startsWith(space)) {
                byte[] rest = name.substring(space.length()).getBytes(StandardCharsets.ISO_8859_1);
                boolean list = isAccessControl(space);
                return list == (rest.length > 0) || rest.length > 255
                        ? null
                        : new Attribute(index, rest, list ? accessControl(value) : value);
            }
        }
        return null;
    }

    /** Such an attribute has no name of its own. */
    private static boolean isAccessControl(String space) {
        return space.startsWith("system.");
    }

    /** An access control list of the system call's format in that of the disk. */
    private static byte[] accessControl(byte[] value) throws IOException {
        ByteBuffer in = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN);
        if (value.length % 8 != 4 || in.getInt() != ACL_VERSION_OUTSIDE) {
            throw new IOException("it has a damaged access control list");
        }
        ByteBuffer out = ByteBuffer.allocate(value.length).order(ByteOrder.LITTLE_ENDIAN);
        out.putInt(ACL_VERSION_ON_DISK);
        while (in.hasRemaining()) {
            short tag = in.getShort();
            out.putShort(tag).putShort(in.getShort());
            int id = in.getInt();
            if (tag == ACL_USER || tag == ACL_GROUP) {
                out.putInt(id);
            }
        }
        return Arrays.copyOf(out.array(), out.position());
    }

    // ---- reading

    /**
     * Those that an inode has, by full name.
     *
     * @param own what the inode has behind its old fields
     * @param block its block of them; null if it has none
     * @throws DiskFormatException if they make no sense
     */
    static Map<String, byte[]> read(long inode, ByteBuffer own, @Nullable ByteBuffer block)
            throws DiskFormatException {
        Map<String, byte[]> all = new TreeMap<>();
        int extra = own.limit() < Short.BYTES ? 0 : own.getShort(0) & 0xffff;
        if (extra > 0
                && extra + 4 <= own.limit()
                && own.getInt(extra) == Ext4Layout.ATTRIBUTE_MAGIC) {
            read(inode, own, extra + 4, extra + 4, all);
        }
        if (block != null) {
            if (block.getInt(0) != Ext4Layout.ATTRIBUTE_MAGIC) {
                throw damaged(inode);
            }
            read(inode, block, Ext4Layout.ATTRIBUTE_HEADER_BYTES, 0, all);
        }
        return all;
    }

    private static void read(
            long inode, ByteBuffer b, int at, int valuesFrom, Map<String, byte[]> all)
            throws DiskFormatException {
        long left = b.limit();
        int entry = at;
        while (entry + 4 <= b.limit() && b.getInt(entry) != 0) {
            int name = entry + Ext4Layout.ATTRIBUTE_ENTRY_BYTES;
            int nameBytes = b.get(entry) & 0xff;
            if (name + nameBytes > b.limit()) {
                throw damaged(inode);
            }
            int index = b.get(entry + 1) & 0xff;
            int value = valuesFrom + (b.getShort(entry + 2) & 0xffff);
            // Long ones may be in an inode of their own, if the file system was made so.
            boolean here = b.getInt(entry + 4) == 0;
            long bytes = here ? Integer.toUnsignedLong(b.getInt(entry + 8)) : 0;
            left -= bytes; // else many could share their values, and take more than the disk has
            if (left < 0 || bytes > 0 && value + bytes > b.limit()) {
                throw damaged(inode);
            }
            String space = index < SPACES.size() ? SPACES.get(index) : "";
            if (here && !space.isEmpty()) {
                byte[] rest = new byte[nameBytes];
                b.get(name, rest);
                byte[] content = new byte[(int) bytes];
                b.get(bytes == 0 ? 0 : value, content);
                all.put(
                        space + new String(rest, StandardCharsets.ISO_8859_1),
                        isAccessControl(space) ? outside(inode, content) : content);
            }
            entry = name + (nameBytes + 3 & ~3);
        }
    }

    private static DiskFormatException damaged(long inode) {
        return new DiskFormatException(
                "its file system is damaged: the attributes of inode %d are invalid", inode);
    }

    /** An access control list of the disk in the system call's format. */
    private static byte[] outside(long inode, byte[] value) throws DiskFormatException {
        ByteBuffer in = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN);
        ByteBuffer out = ByteBuffer.allocate(2 * value.length).order(ByteOrder.LITTLE_ENDIAN);
        try {
            if (in.getInt() != ACL_VERSION_ON_DISK) {
                throw damaged(inode);
            }
            out.putInt(ACL_VERSION_OUTSIDE);
            while (in.hasRemaining()) {
                short tag = in.getShort();
                out.putShort(tag).putShort(in.getShort());
                out.putInt(tag == ACL_USER || tag == ACL_GROUP ? in.getInt() : -1);
            }
        } catch (BufferUnderflowException e) {
            throw damaged(inode);
        }
        return Arrays.copyOf(out.array(), out.position());
    }

    // ---- writing

    boolean isEmpty() {
        return attributes.isEmpty();
    }

    boolean fitInode() {
        return entries + values + 4 <= Ext4Layout.INODE_BYTES - IN_INODE_AT;
    }

    /** Writes them behind an inode's fields. */
    void intoInode(ByteBuffer inode) {
        inode.putInt(IN_INODE_AT, Ext4Layout.ATTRIBUTE_MAGIC);
        put(inode, IN_INODE_AT + 4, IN_INODE_AT + 4, Ext4Layout.INODE_BYTES);
    }

    /**
     * A block of them.
     *
     * @throws IOException if they do not fit
     */
    byte[] block(int bytes, String path) throws IOException {
        if (Ext4Layout.ATTRIBUTE_HEADER_BYTES + entries + values > bytes) {
            throw new IOException(
                    FileTree.shown(path) + " has more extended attributes than ext4 can hold");
        }
        ByteBuffer b = ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
        b.putInt(0, Ext4Layout.ATTRIBUTE_MAGIC).putInt(4, 1).putInt(8, 1);
        b.putInt(12, put(b, Ext4Layout.ATTRIBUTE_HEADER_BYTES, 0, bytes));
        return b.array();
    }

    /** Writes entries from one end and values from the other; the hash of all hashes. */
    private int put(ByteBuffer b, int at, int valuesFrom, int end) {
        int entry = at;
        int value = end;
        int hash = 0;
        for (Attribute a : attributes) {
            value -= a.valueBytes();
            b.put(entry, (byte) a.name.length).put(entry + 1, (byte) a.index);
            b.putShort(entry + 2, (short) (a.value.length == 0 ? 0 : value - valuesFrom));
            b.putInt(entry + 8, a.value.length).putInt(entry + 12, a.hash());
            b.put(entry + Ext4Layout.ATTRIBUTE_ENTRY_BYTES, a.name);
            b.put(value, a.value);
            entry += a.entryBytes();
            hash = Integer.rotateLeft(hash, 16) ^ a.hash();
        }
        return hash;
    }
}
