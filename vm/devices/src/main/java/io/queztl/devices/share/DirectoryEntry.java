package io.queztl.devices.share;

import io.queztl.linux.HostFolder.OpenFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * A name in a directory.
 *
 * @param inode the guest's number of its file
 * @param next the position of the following entry
 * @param type as {@code d_type} of {@code getdents64(2)}
 * @param name a byte in each character
 */
public record DirectoryEntry(long inode, long next, int type, String name) {
    private static final int HEADER = 19;

    /** Whether it is {@code .} or {@code ..}. */
    boolean isDot() {
        return name.equals(".") || name.equals("..");
    }

    /**
     * Reads some.
     *
     * @param root whether the directory is the shared folder itself
     * @param position 0, or the {@link #next} of an entry
     * @param bytes how much to read from the host
     */
    public static List<DirectoryEntry> read(
            Share share, OpenFile directory, boolean root, long position, int bytes) {
        long device = directory.status().device();
        List<DirectoryEntry> entries = parse(directory.entries(position, bytes));
        if (entries.size() == 1 && entries.getFirst().name.equals(LinkOwners.FOLDER)) {
            return read(share, directory, root, entries.getFirst().next, bytes);
        }
        entries.removeIf(entry -> entry.name.equals(LinkOwners.FOLDER));
        entries.replaceAll(entry -> {
            // What is above the shared folder is none of the guest's business.
            long inode = root && entry.name.equals("..") ? share.homeInode() : entry.inode;
            return new DirectoryEntry(
                    Share.number(inode, device, share.home()), entry.next, entry.type, entry.name);
        });
        return entries;
    }

    /** Returns the entries of {@link OpenFile#entries}, with the host's inode numbers. */
    public static List<DirectoryEntry> parse(byte[] raw) {
        ByteBuffer b = ByteBuffer.wrap(raw).order(ByteOrder.nativeOrder());
        List<DirectoryEntry> entries = new ArrayList<>();
        for (int at = 0;
                at + HEADER <= raw.length;
                at += Short.toUnsignedInt(b.getShort(at + 16))) {
            int length = 0;
            while (raw[at + HEADER + length] != 0) {
                length++;
            }
            String name = new String(raw, at + HEADER, length, StandardCharsets.ISO_8859_1);
            entries.add(
                    new DirectoryEntry(
                            b.getLong(at), b.getLong(at + 8), raw[at + 18] & 0xff, name));
        }
        return entries;
    }
}
