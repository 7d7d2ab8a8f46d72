package io.queztl.guests.foreign;

import io.queztl.images.partition.DiskSlice;
import io.queztl.images.partition.FatFolders;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Replaces the UEFI boot entry that a system has lost on its way here. Without one, firmware starts
 * only {@link #DEFAULT_LOADER}, which Debian does not install.
 */
final class BootEntry {
    static final String DEFAULT_LOADER = "\\EFI\\BOOT\\BOOTX64.EFI";

    /** In the order of preference. */
    private static final List<String> LOADERS = List.of("SHIMX64.EFI", "GRUBX64.EFI");

    private static final int MAX_FOLDERS = 100;

    /** The owner of the variables that UEFI defines, as it is stored. */
    private static final byte[] GLOBAL =
            HexFormat.of().parseHex("61dfe48bca93d211aa0d00e098032b8c");

    /** In OVMF's flash, behind the headers of the firmware volume and the store. */
    private static final int FIRST_VARIABLE = 0x64;

    private BootEntry() {}

    /**
     * Returns the path of the loader in an EFI system partition: the default one, or else that of
     * the only system. Null if there is none, or several.
     */
    static @Nullable String findLoader(DiskSlice partition) throws IOException {
        FatFolders fat = new FatFolders(partition);
        FatFolders.Entry efi =
                fat.list().stream()
                        .filter(each -> each.name().equals("EFI"))
                        .findAny()
                        .orElse(null);
        List<FatFolders.Entry> folders = efi == null ? List.of() : fat.list(efi);
        String found = null;
        int systems = 0;
        for (FatFolders.Entry folder : folders.stream().limit(MAX_FOLDERS).toList()) {
            String prefix = "\\EFI\\" + folder.name() + "\\";
            List<String> paths =
                    fat.list(folder).stream().map(each -> prefix + each.name()).toList();
            if (paths.contains(DEFAULT_LOADER)) {
                return DEFAULT_LOADER;
            }
            List<String> loaders =
                    LOADERS.stream().map(name -> prefix + name).filter(paths::contains).toList();
            if (!loaders.isEmpty()) {
                found = loaders.getFirst();
                systems++;
            }
        }
        return systems == 1 ? found : null;
    }

    /**
     * Adds the entry for a loader to OVMF's empty variables (UEFI specification 2.10, 3.1.3). Its
     * device path has only the file, which the firmware seeks on all disks.
     */
    static void add(String loader, byte[] variables) {
        byte[] description = text("Imported system");
        byte[] file = text(loader);
        ByteBuffer option = little(new byte[14 + description.length + file.length]);
        option.putInt(1).putShort((short) (8 + file.length)).put(description); // 1: active
        option.putShort((short) 0x0404).putShort((short) (4 + file.length)).put(file);
        option.putShort((short) 0xff7f).putShort((short) 4); // the end of the path
        ByteBuffer store = little(variables).position(FIRST_VARIABLE);
        put(store, "Boot0000", option.array());
        put(store, "BootOrder", new byte[Short.BYTES]);
    }

    /** Appends a variable in EDK II's authenticated format. */
    private static void put(ByteBuffer store, String name, byte[] value) {
        final int added = 0x3f;
        final int persistentAndVisible = 7;
        final int authenticationBytes = 28;
        store.putShort((short) 0x55aa).putShort((short) added).putInt(persistentAndVisible);
        store.put(new byte[authenticationBytes]).putInt(text(name).length).putInt(value.length);
        store.put(GLOBAL).put(text(name)).put(value);
        store.position(store.position() + 3 & -4);
    }

    private static byte[] text(String text) {
        return (text + "\0").getBytes(StandardCharsets.UTF_16LE);
    }

    private static ByteBuffer little(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
