package io.queztl.guests.stock;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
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
 * The modules that the guest loads for its devices. The lists name drivers, the device's own first;
 * what a driver needs is found in the kernel's packages ({@link KernelPackages}), and what a kernel
 * has built in needs no module. There is no modprobe in the guest: the file {@code load.properties}
 * beside the modules has, for each driver, the files to load in their order.
 */
public final class StockModules {
    /** Names of drivers: nothing if it is built in, {@link #NONE} if the kernel has not got it. */
    static final String INDEX = "load.properties";

    static final String NONE = "-";

    /** What each VirtIO device needs. */
    public static final List<String> BUS = List.of("virtio_pci");

    static final List<String> FILE_SYSTEM = List.of("crc32c_generic", "ext4");

    /** What a disk needs, and the file system on it. */
    public static final List<String> DISK =
            List.of("virtio_blk", FILE_SYSTEM.getFirst(), FILE_SYSTEM.getLast());

    /** What a network interface needs. */
    public static final List<String> NETWORK = List.of("virtio_net");

    /** What the entropy device needs. */
    public static final List<String> ENTROPY = List.of("virtio_rng");

    /** What the multiport console needs. */
    public static final List<String> CONSOLE = List.of("virtio_console");

    /** What the balloon needs. */
    public static final List<String> BALLOON = List.of("virtio_balloon");

    /** What host sockets need. */
    public static final List<String> SOCKETS = List.of("vmw_vsock_virtio_transport");

    /** What a folder that is shared by virtio-fs needs. */
    public static final List<String> VIRTIO_FS = List.of("virtiofs");

    /** What one that is shared by 9P needs; Debian's cloud kernel has none of it. */
    public static final List<String> SHARE = List.of("9p", "9pnet_virtio");

    /** What the watchdog needs. */
    public static final List<String> WATCHDOG = List.of("wdat_wdt");

    /** What the panic port needs. */
    public static final List<String> PANIC = List.of("pvpanic_mmio");

    private StockModules() {}

    /** Every driver that a guest may ask for. */
    static Set<String> drivers() {
        Set<String> names = new LinkedHashSet<>(BUS);
        for (List<String> more :
                List.of(
                        DISK, NETWORK, ENTROPY, CONSOLE, BALLOON, SOCKETS, WATCHDOG, PANIC, SHARE,
                        VIRTIO_FS)) {
            names.addAll(more);
        }
        return names;
    }

    /** Whether a kernel is known to have a driver: one of the lists of this class. */
    public static boolean has(Path folder, List<String> kind) {
        try {
            return !NONE.equals(index(folder).getProperty(kind.getFirst(), NONE));
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * True if the folder has all that a kernel's packages have for all drivers.
     *
     * @param virtioFs whether that driver counts, which earlier versions did not unpack
     */
    static boolean complete(Path folder, boolean virtioFs) {
        try {
            Properties index = index(folder);
            Set<String> drivers = drivers();
            if (!virtioFs) {
                VIRTIO_FS.forEach(drivers::remove);
            }
            return index.keySet().containsAll(drivers)
                    && drivers.stream()
                            .flatMap(driver -> load(index, driver).stream())
                            .allMatch(name -> Files.isRegularFile(folder.resolve(name)));
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * The files to load for some kinds of devices.
     *
     * @param folder {@link StockGuest#modules}
     * @param kinds lists of this class
     * @return empty if there are no kinds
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
                    "the kernel's modules are gone from %s; run it again to fetch them."
                            .formatted(folder),
                    e);
        }
        List<List<String>> all = new ArrayList<>();
        all.add(BUS);
        all.addAll(kinds);
        Set<String> names = new LinkedHashSet<>();
        for (List<String> kind : all) {
            if (NONE.equals(index.getProperty(kind.getFirst(), NONE))) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "the guest's kernel has no driver %s, which a device of this VM needs; leave"
                                        .formatted(kind.getFirst())
                                + " the device out or name a kernel with --kernel.");
            }
            kind.forEach(driver -> names.addAll(load(index, driver)));
        }
        return names.stream().map(folder::resolve).toList();
    }

    /**
     * Writes the index of a kernel without modules.
     *
     * @param folder where {@link #files} looks for it
     * @param builtIn the lines of its file {@code modules.builtin}; null if all drivers are in it
     */
    public static void allBuiltIn(Path folder, @Nullable List<String> builtIn) throws IOException {
        KernelPackages.index(folder, builtIn);
    }

    private static Properties index(Path folder) throws IOException {
        Properties index = new Properties();
        try (InputStream in = Files.newInputStream(folder.resolve(INDEX))) {
            index.load(in);
        }
        return index;
    }

    private static List<String> load(Properties index, String driver) {
        String files = index.getProperty(driver, NONE);
        return files.isEmpty() || files.equals(NONE) ? List.of() : List.of(files.split(" "));
    }
}
