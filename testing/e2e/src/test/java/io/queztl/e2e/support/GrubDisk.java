package io.queztl.e2e.support;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockModules;
import io.queztl.images.archive.CpioWriter;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A disk that boots itself, by BIOS and by UEFI: GRUB in the gap before the first partition and in
 * {@code EFI/BOOT}, Debian's stock kernel and an initramfs with busybox. No loop device and no root
 * is needed.
 *
 * <pre>
 * sector 0      GRUB's boot sector, partition table
 * sector 1      GRUB's core
 * 1 MiB         FAT16 partition, type EFI system
 * </pre>
 */
public final class GrubDisk {
    /** What to install for it: commands that it runs. */
    static final List<String> TOOLS = List.of("grub-mkimage", "mformat", "mcopy", "mmd");

    /** GRUB's files for BIOS and for UEFI. */
    static final List<Path> FILES =
            List.of(
                    Path.of("/usr/lib/grub/i386-pc/boot.img"),
                    Path.of("/usr/lib/grub/x86_64-efi/linux.mod"));

    /** What the guest prints when it is up, followed by what booted it. */
    public static final String MARKER = "QUEZTL-BOOTED-BY-";

    private static final int MIB = 1 << 20;
    private static final int MIBS = 64;
    private static final int SECTOR = 512;
    private static final int CODE_BYTES = 440;
    private static final int PARTITION = 446;
    private static final int EFI_SYSTEM = 0xef;

    /** How mtools names the first partition. */
    private static final String PARTITION_START = "@@1M";

    private static final String PREFIX = "(hd0,msdos1)/grub";
    private static final List<String> MODULES =
            List.of("part_msdos", "fat", "ext2", "normal", "linux", "serial", "echo", "terminal");

    private static final String CONFIGURATION =
            """
            serial --unit=0 --speed=115200
            terminal_output serial
            set timeout=0
            echo "GRUB on $grub_platform"
            linux /vmlinuz console=ttyS0 quiet panic=-1 cryptomgr.notests
            initrd /initrd
            boot
            """;

    private static final String INIT =
            """
            #!/busybox sh
            /busybox mount -t sysfs sys /sys
            if [ -d /sys/firmware/efi ]; then by=uefi; else by=bios; fi
            echo %s$by
            /busybox poweroff -f
            """
                    .formatted(MARKER);

    private GrubDisk() {}

    /** Requires the tools and files that make one. */
    public static void require() {
        for (String tool : TOOLS) {
            Prerequisites.require(Files.exists(Tool.find(tool)), tool + " is not installed");
        }
        for (Path file : FILES) {
            Prerequisites.require(Files.exists(file), file + " is missing");
        }
    }

    /** Makes the raw image. */
    public static Path create(Path folder) throws IOException, InterruptedException {
        return create(folder, INIT);
    }

    /**
     * Makes the raw image with another init, which finds the balloon's modules in {@code /modules}.
     */
    public static Path create(Path folder, String init) throws IOException, InterruptedException {
        return create(folder, init, StockGuest.Flavour.CLOUD, StockModules.BALLOON);
    }

    /** Like {@link #create(Path, String)}, with the kernel and the modules for a screen. */
    public static Path withScreen(Path folder, String init)
            throws IOException, InterruptedException {
        return create(folder, init, StockGuest.Flavour.GENERIC, StockModules.SCREEN);
    }

    private static Path create(
            Path folder, String init, StockGuest.Flavour flavour, List<String> driver)
            throws IOException, InterruptedException {
        CacheFolder cache = CacheFolder.of(new Home(System.getenv()));
        StockGuest stock = StockGuest.obtain(cache, flavour, _ -> {});
        Path disk = folder.resolve("grub.raw");
        Path initrd = folder.resolve("initrd");
        writeInitrd(initrd, stock, init, driver);
        write(disk, CONFIGURATION);
        copy(disk + PARTITION_START, stock.kernel(), "::/vmlinuz");
        copy(disk + PARTITION_START, initrd, "::/initrd");
        return disk;
    }

    /** Returns an ISO image of the same guest, with El Torito images for BIOS and UEFI. */
    public static Path disc(Path folder) throws IOException, InterruptedException {
        Prerequisites.require(Files.exists(Tool.find("xorriso")), "xorriso is not installed");
        StockGuest stock = StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), _ -> {});
        Path tree = folder.resolve("tree");
        Files.createDirectories(tree.resolve("boot/grub"));
        Files.writeString(tree.resolve("boot/grub/grub.cfg"), CONFIGURATION);
        Files.copy(stock.kernel(), tree.resolve("vmlinuz"));
        writeInitrd(tree.resolve("initrd"), stock, INIT, StockModules.BALLOON);
        Path disc = folder.resolve("grub.iso");
        Tool.run("grub-mkrescue", "--locales=", "--fonts=", "-o", disc.toString(), tree.toString());
        return disc;
    }

    /**
     * Returns a disk whose GRUB waits in a menu on the firmware's console. The entry prints
     * "chosen" on the serial port itself: SeaBIOS's copy of the screen has cursor movements within
     * words.
     */
    public static Path withMenu(Path folder) throws IOException, InterruptedException {
        Path disk = folder.resolve("grub.raw");
        write(
                disk,
                """
                menuentry 'The only entry' {
                    serial --unit=0 --speed=115200
                    terminal_output serial
                    echo chosen
                }
                """);
        return disk;
    }

    /** Writes everything of GRUB's. */
    private static void write(Path disk, String menu) throws IOException, InterruptedException {
        Path folder = disk.resolveSibling(".").normalize();
        Path core = folder.resolve("core.img");
        Path efi = folder.resolve("bootx64.efi");
        Path early = folder.resolve("early.cfg");
        Path configuration = folder.resolve("grub.cfg");
        Files.writeString(early, "set prefix=" + PREFIX + "\nnormal\n");
        Files.writeString(configuration, menu);
        image("i386-pc", core, early, "biosdisk");
        image("x86_64-efi", efi, early, "efi_gop");
        writeSectors(disk, core);
        String partition = disk + PARTITION_START;
        Tool.run(
                "mformat",
                "-i",
                partition,
                "-T",
                Integer.toString((MIBS - 1) * MIB / SECTOR),
                "-h",
                "16",
                "-s",
                "63",
                "::");
        Tool.run("mmd", "-i", partition, "::/grub", "::/EFI", "::/EFI/BOOT");
        copy(partition, configuration, "::/grub/grub.cfg");
        copy(partition, efi, "::/EFI/BOOT/BOOTX64.EFI");
    }

    private static void image(String format, Path target, Path early, String module)
            throws IOException, InterruptedException {
        ArrayList<String> line =
                new ArrayList<>(List.of("grub-mkimage", "-O", format, "-o", target.toString()));
        line.addAll(List.of("-c", early.toString(), "-p", PREFIX, module));
        line.addAll(MODULES);
        Tool.run(line.toArray(String[]::new));
    }

    private static void copy(String partition, Path file, String target)
            throws IOException, InterruptedException {
        Tool.run("mcopy", "-i", partition, file.toString(), target);
    }

    /** The boot sector finds the core in the sectors behind it, as grub-mkimage leaves both. */
    private static void writeSectors(Path disk, Path core) throws IOException {
        ByteBuffer sector = ByteBuffer.allocate(SECTOR).order(ByteOrder.LITTLE_ENDIAN);
        sector.put(Files.readAllBytes(FILES.getFirst()), 0, CODE_BYTES);
        sector.put(PARTITION, (byte) 0x80).put(PARTITION + 4, (byte) EFI_SYSTEM);
        sector.putInt(PARTITION + 8, MIB / SECTOR);
        sector.putInt(PARTITION + 12, (MIBS - 1) * MIB / SECTOR);
        sector.putShort(SECTOR - 2, (short) 0xaa55);
        byte[] loader = Files.readAllBytes(core);
        if (loader.length > MIB - SECTOR) {
            throw new IOException("GRUB's core does not fit before the partition");
        }
        try (RandomAccessFile file = new RandomAccessFile(disk.toFile(), "rw")) {
            file.setLength((long) MIBS * MIB);
            file.write(sector.array());
            file.write(loader);
        }
    }

    private static void writeInitrd(Path target, StockGuest stock, String init, List<String> driver)
            throws IOException {
        try (OutputStream out = Files.newOutputStream(target);
                CpioWriter cpio = new CpioWriter(out)) {
            cpio.directory("dev", 0755);
            cpio.directory("sys", 0755);
            cpio.characterDevice("dev/console", 0600, 5, 1);
            cpio.file("busybox", 0755, Files.readAllBytes(stock.busybox()));
            cpio.directory("modules", 0755);
            List<List<String>> drivers = List.of(StockModules.BUS, driver);
            int number = 0;
            for (Path module : StockModules.files(stock.modules(), drivers)) {
                cpio.file("modules/" + number++, 0644, Files.readAllBytes(module));
            }
            cpio.file("init", 0755, init.getBytes(StandardCharsets.US_ASCII));
            cpio.finish();
        }
    }
}
