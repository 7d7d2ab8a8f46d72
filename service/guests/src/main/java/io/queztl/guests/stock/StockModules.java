package io.queztl.guests.stock;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileIdentity;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The modules that a guest loads for its devices. Each list names drivers, the device's own first.
 * Their dependencies come from the kernel's packages ({@link KernelPackages}), and built-in drivers
 * need no module. The guest has no modprobe: {@code load.properties}, next to the modules, lists
 * each driver's files in load order.
 */
public final class StockModules {
    /**
     * Maps a driver to its files: empty if it is built in, {@link #NONE} if the kernel lacks it.
     */
    static final String INDEX = "load.properties";

    static final String NONE = "-";

    /** Drivers for every VirtIO device. */
    public static final List<String> BUS = List.of("virtio_pci");

    static final List<String> FILE_SYSTEM = List.of("crc32c_generic", "ext4");

    /** Drivers for a disk and its file system. */
    public static final List<String> DISK =
            List.of("virtio_blk", FILE_SYSTEM.getFirst(), FILE_SYSTEM.getLast());

    /** Drivers for a network interface. */
    public static final List<String> NETWORK = List.of("virtio_net");

    /** Drivers for the entropy device. */
    public static final List<String> ENTROPY = List.of("virtio_rng");

    /** Drivers for the multiport console. */
    public static final List<String> CONSOLE = List.of("virtio_console");

    /** Drivers for the balloon. */
    public static final List<String> BALLOON = List.of("virtio_balloon");

    /** Drivers for vsock. */
    public static final List<String> SOCKETS = List.of("vmw_vsock_virtio_transport");

    /** Drivers for a virtio-fs share. */
    public static final List<String> VIRTIO_FS = List.of("virtiofs");

    /** Drivers for a 9P share; Debian's cloud kernel has none of them. */
    public static final List<String> SHARE = List.of("9p", "9pnet_virtio");

    /** Drivers for the watchdog. */
    public static final List<String> WATCHDOG = List.of("wdat_wdt");

    /** Drivers for pvpanic. */
    public static final List<String> PANIC = List.of("pvpanic_mmio");

    /** Drivers for a screen with keyboard and tablet; Debian's cloud kernel has no DRM. */
    public static final List<String> SCREEN = List.of("virtio_gpu", "virtio_input", "evdev");

    /** Without these, no guest reaches its agent or its root disk. */
    private static final List<String> ESSENTIAL =
            List.of(BUS.getFirst(), CONSOLE.getFirst(), DISK.getFirst(), DISK.getLast());

    private StockModules() {}

    /** Returns every driver that a guest may need. */
    static Set<String> drivers() {
        Set<String> names = new LinkedHashSet<>(BUS);
        for (List<String> more :
                List.of(
                        DISK, NETWORK, ENTROPY, CONSOLE, BALLOON, SOCKETS, WATCHDOG, PANIC, SHARE,
                        VIRTIO_FS, SCREEN)) {
            names.addAll(more);
        }
        names.addAll(PciDrivers.ALL);
        names.addAll(EngineModules.DRIVERS);
        return names;
    }

    /** Whether the kernel is known to have a driver, given as one of this class's lists. */
    public static boolean has(Path folder, List<String> kind) {
        try {
            return !NONE.equals(index(folder).getProperty(kind.getFirst(), NONE));
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns the drivers that every stock kernel needs, and that an index marks as absent. */
    static List<String> lacking(Properties index) {
        return ESSENTIAL.stream().filter(driver -> NONE.equals(index.get(driver))).toList();
    }

    /** Whether the folder's index accounts for all {@link #drivers}, and has the essential ones. */
    static boolean isUsable(Path folder) {
        try {
            Properties index = index(folder);
            return index.keySet().containsAll(drivers()) && lacking(index).isEmpty();
        } catch (IOException e) {
            return false;
        }
    }

    /** Whether the folder holds every module that its index names. */
    static boolean complete(Path folder) {
        try {
            Properties index = index(folder);
            return index.stringPropertyNames().stream()
                    .flatMap(driver -> load(index, driver).stream())
                    .allMatch(name -> Files.isRegularFile(folder.resolve(name)));
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Returns the files to load for some kinds of device.
     *
     * @param folder {@link StockGuest#modules}
     * @param kinds lists of this class
     * @return empty if {@code kinds} is empty
     * @throws CommandException if the kernel has no driver for one of them
     */
    public static List<Path> files(Path folder, List<List<String>> kinds) {
        if (kinds.isEmpty()) {
            return List.of();
        }
        Properties index;
        try {
            index = index(folder);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "the kernel's modules are missing from %s; run the command again to fetch them."
                            .formatted(folder),
                    e);
        }
        List<List<String>> all = new ArrayList<>();
        all.add(BUS);
        all.addAll(kinds);
        Set<String> names = new LinkedHashSet<>();
        for (List<String> kind : all) {
            // --gpu adds a screen unasked, so a kernel without graphics still has to boot.
            if (NONE.equals(index.getProperty(kind.getFirst(), NONE)) && !kind.equals(SCREEN)) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        ("the guest's kernel lacks the driver %s, which a device of this VM needs;"
                                                + " remove")
                                        .formatted(kind.getFirst())
                                + " the device or name a kernel with --kernel.");
            }
            kind.forEach(driver -> names.addAll(load(index, driver)));
        }
        return names.stream().map(folder::resolve).toList();
    }

    /**
     * Writes the index for a kernel without modules.
     *
     * @param folder where {@link #files} looks for it
     * @param builtIn the lines of its {@code modules.builtin}; null if all drivers are built in
     */
    public static void allBuiltIn(Path folder, @Nullable List<String> builtIn) throws IOException {
        KernelPackages.index(folder, builtIn);
    }

    /**
     * Copies and indexes the modules that guests need from a tree such as {@code
     * /lib/modules/RELEASE}.
     */
    public static void copy(Path tree, Path folder) throws IOException {
        KernelPackages.copy(tree, folder);
    }

    /** Returns a text that changes when a module of such a tree is built again. */
    public static String fingerprint(Path tree) throws IOException {
        StringBuilder lines = new StringBuilder();
        for (Path file : KernelPackages.moduleFiles(tree)) {
            lines.append(FileIdentity.of(file));
        }
        return lines.toString();
    }

    static Properties index(Path folder) throws IOException {
        Properties index = new Properties();
        try (InputStream in = Files.newInputStream(folder.resolve(INDEX))) {
            index.load(in);
        }
        return index;
    }

    static List<String> load(Properties index, String driver) {
        String files = index.getProperty(driver, NONE);
        return files.isEmpty() || files.equals(NONE) ? List.of() : List.of(files.split(" "));
    }
}
