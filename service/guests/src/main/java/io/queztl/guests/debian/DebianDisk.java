package io.queztl.guests.debian;

import io.queztl.images.archive.FatWriter;
import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import io.queztl.linux.DataMap;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.UUID;

/**
 * Writes Debian's disk, which GRUB boots under BIOS or UEFI on any hypervisor; {@code queztl run
 * debian} needs neither. {@code loader-hook} has put GRUB's files into the tree.
 *
 * <pre>
 * sector 0    GRUB's boot sector, partition table
 * sector 1    GRUB's core image for a BIOS, which expects to be here
 * 1 MiB       partition 1, FAT16: GRUB for UEFI
 * 16 MiB      partition 2, ext4: the root file system, with GRUB's menu
 * </pre>
 */
final class DebianDisk {
    /** The partition of the root file system. */
    private static final int ROOT = 2;

    private static final long BYTES = 8L << 30;
    private static final int SECTOR = 512;
    private static final int EFI_AT = 1 << 20;
    private static final int ROOT_AT = 16 << 20;
    private static final int CODE_BYTES = 440;
    private static final int TABLE_AT = 446;
    private static final int ENTRY_BYTES = 16;
    private static final int TYPE_EFI = 0xef;
    private static final int TYPE_LINUX = 0x83;
    private static final String GRUB = "boot/grub/";

    private DebianDisk() {}

    /**
     * Writes the disk.
     *
     * @param target a new file
     * @param uuid the UUID of the root file system
     * @param now seconds since 1970
     */
    static void write(FileTree tree, Path target, UUID uuid, long now) throws IOException {
        byte[] boot = take(tree, "boot.img");
        byte[] core = take(tree, "core.img");
        byte[] efi = take(tree, "boot.efi");
        tree.file(GRUB + "grub.cfg", 0644, menu(uuid).getBytes(StandardCharsets.US_ASCII));
        DataMap written;
        try (FileChannel out =
                FileChannel.open(target, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            ByteBuffer sectors = ByteBuffer.allocate(EFI_AT).order(ByteOrder.LITTLE_ENDIAN);
            sectors.put(0, boot, 0, CODE_BYTES).putInt(CODE_BYTES, uuid.hashCode());
            partition(sectors, 1, TYPE_EFI, EFI_AT, ROOT_AT - EFI_AT);
            partition(sectors, ROOT, TYPE_LINUX, ROOT_AT, BYTES - ROOT_AT);
            sectors.putShort(SECTOR - 2, (short) 0xaa55).put(SECTOR, core);
            sectors.limit(SECTOR + core.length);
            while (sectors.hasRemaining()) {
                out.write(sectors);
            }
            Map<String, byte[]> loader = Map.of("EFI/BOOT/BOOTX64.EFI", efi);
            FatWriter.write(out, EFI_AT, ROOT_AT - EFI_AT, "EFI", loader);
            written = Ext4Writer.write(tree, out, ROOT_AT, BYTES - ROOT_AT, uuid, "root", now);
        }
        written.add(0, ROOT_AT);
        written.store(target);
    }

    /** Removes one of GRUB's files from the tree, and returns its contents. */
    private static byte[] take(FileTree tree, String name) throws IOException {
        byte[] bytes = tree.contents(GRUB + name, EFI_AT - SECTOR);
        FileNode folder = tree.find(GRUB, true);
        if (bytes == null || folder == null) {
            throw new IOException("GRUB's %s is missing or too large".formatted(name));
        }
        folder.children().remove(name);
        return bytes;
    }

    private static void partition(ByteBuffer table, int number, int type, long at, long bytes) {
        int entry = TABLE_AT + (number - 1) * ENTRY_BYTES;
        table.put(entry, (byte) (number == ROOT ? 0x80 : 0)).put(entry + 4, (byte) type);
        table.putInt(entry + 8, (int) (at / SECTOR)).putInt(entry + 12, (int) (bytes / SECTOR));
    }

    /** The links in the root folder point to the newest installed kernel. */
    private static String menu(UUID uuid) {
        return """
        # The console of UEFI is both the screen and the serial port.
        if [ "$grub_platform" != efi ]; then
            serial --unit=0 --speed=115200
            terminal_input serial
            terminal_output serial
        fi
        set timeout=0
        menuentry 'Debian GNU/Linux' {
            linux /vmlinuz root=UUID=%s ro net.ifnames=0 console=ttyS0 quiet panic=-1
            initrd /initrd.img
        }
        """
                .formatted(uuid);
    }
}
