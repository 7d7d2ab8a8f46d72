package io.queztl.guests.stock;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Extracts a kernel and the modules of {@link StockModules} from a distribution's packages: Debian
 * ships them in one package, Ubuntu in several. Modules may be compressed. Each declares its
 * dependencies, and {@code modules.builtin} lists the built-in drivers.
 */
final class KernelPackages {
    private static final Pattern MODULE =
            Pattern.compile("(?:usr/)?lib/modules/[^/]+/.*?([^/]+)\\.ko(?:\\.xz|\\.zst|\\.gz)?");
    private static final Pattern BUILT_IN =
            Pattern.compile("(?:usr/)?lib/modules/[^/]+/modules\\.builtin");

    /**
     * Known dependencies of the drivers, extracted in the first pass because each pass over a
     * package takes seconds. A name missing here only costs another pass.
     */
    private static final List<String> LIKELY =
            List.of(
                    "virtio",
                    "virtio_ring",
                    "virtio_pci_legacy_dev",
                    "virtio_pci_modern_dev",
                    "crc16",
                    "mbcache",
                    "jbd2",
                    "failover",
                    "net_failover",
                    "vsock",
                    "vmw_vsock_virtio_transport_common",
                    "netfs",
                    "fscache",
                    "9pnet",
                    "fuse",
                    "drm",
                    "drm_kms_helper",
                    "drm_shmem_helper",
                    "virtio_dma_buf",
                    "nvme_core",
                    "nvme_auth",
                    "nvme_common",
                    "t10_pi",
                    "crc64",
                    "crc64_rocksoft",
                    "crc_t10dif",
                    "crct10dif_common",
                    "libahci",
                    "libata",
                    "scsi_mod",
                    "scsi_common",
                    "dca",
                    "i2c_algo_bit",
                    "libphy",
                    "libie",
                    "libeth",
                    "mdio",
                    "mdio_devres",
                    "xfrm_algo",
                    "watchdog",
                    "pvpanic",
                    "llc",
                    "stp",
                    "udp_tunnel",
                    "ip6_udp_tunnel",
                    "libcurve25519_generic",
                    "libchacha20poly1305",
                    "curve25519_x86_64",
                    "xfrm_algo",
                    "nf_defrag_ipv4",
                    "nf_defrag_ipv6",
                    "libcrc32c",
                    "x_tables",
                    "nf_reject_ipv4",
                    "nft_reject",
                    "nf_reject_ipv6",
                    "nft_fib",
                    "poly1305_x86_64",
                    "chacha_x86_64",
                    "libchacha");

    private final Path folder;
    private final Set<String> builtIn = new HashSet<>();

    /** The extracted modules and their dependencies. */
    private final Map<String, List<String>> needs = new HashMap<>();

    private KernelPackages(Path folder) {
        this.folder = folder;
    }

    /**
     * Extracts the kernel and its modules.
     *
     * @param packages package files
     * @param kernel where the bzImage goes
     * @param modules folder for the modules and their index
     * @param provenance receives the copyright files
     */
    static void unpack(List<Path> packages, Path kernel, Path modules, Provenance provenance)
            throws IOException {
        Files.deleteIfExists(kernel);
        KernelPackages work = new KernelPackages(modules);
        Set<String> requested = new HashSet<>(StockModules.drivers());
        requested.addAll(LIKELY);
        Set<String> sought = new HashSet<>();
        while (sought.addAll(requested)) {
            for (Path file : packages) {
                new DebArchive(file)
                        .visit(
                                provenance.savingCopyright((name, content) -> {
                                    if (name.startsWith("boot/vmlinuz-")
                                            && Files.notExists(kernel)) {
                                        Files.copy(content, kernel);
                                    } else {
                                        work.visit(name, content, requested);
                                    }
                                    return true;
                                }));
            }
            work.needs.values().forEach(requested::addAll);
            requested.removeAll(work.builtIn);
        }
        if (Files.notExists(kernel)) {
            throw new IOException(packages.getFirst().getFileName() + " does not contain a kernel");
        }
        work.write(work.index());
    }

    /**
     * Indexes modules that an earlier version cached without an index. That version supported only
     * Debian 12, and did not extract the file system modules, which are built into the cloud
     * kernel. Missing drivers are left out of the index, which makes it {@linkplain
     * StockModules#complete incomplete}.
     */
    static void adopt(Path modules, boolean cloud) throws IOException {
        KernelPackages work = new KernelPackages(modules);
        List<Path> files;
        try (Stream<Path> all = Files.list(modules)) {
            files = all.filter(file -> file.toString().endsWith(".ko")).toList();
        }
        for (Path file : files) {
            String name = String.valueOf(file.getFileName());
            work.keep(name(name.substring(0, name.length() - 3)), Files.readAllBytes(file));
        }
        if (cloud) {
            work.builtIn.addAll(StockModules.FILE_SYSTEM);
        }
        Properties index = work.index();
        index.entrySet()
                .removeIf(driver ->
                        StockModules.NONE.equals(driver.getValue())
                                && !(cloud && StockModules.SHARE.contains(driver.getKey())));
        work.write(index);
    }

    /**
     * Writes the index for a kernel without modules.
     *
     * @param builtIn the lines of its {@code modules.builtin}; null if all drivers are built in
     */
    static void index(Path folder, @Nullable List<String> builtIn) throws IOException {
        KernelPackages work = new KernelPackages(folder);
        if (builtIn == null) {
            work.builtIn.addAll(StockModules.drivers());
        } else {
            builtIn.forEach(work::addBuiltIn);
        }
        work.write(work.index());
    }

    /**
     * Copies the modules that guests need from an installed tree. Without {@code modules.builtin},
     * what it lacks counts as built in.
     */
    static void copy(Path tree, Path folder) throws IOException {
        KernelPackages work = new KernelPackages(folder);
        List<Path> files;
        try (Stream<Path> all = Files.walk(tree.toRealPath())) {
            files = all.filter(Files::isRegularFile).toList();
        }
        Set<String> requested = new HashSet<>(StockModules.drivers());
        Set<String> sought = new HashSet<>();
        while (sought.addAll(requested)) {
            for (Path file : files) {
                try (InputStream content = new BufferedInputStream(Files.newInputStream(file))) {
                    work.visit("lib/modules/any/" + file.getFileName(), content, requested);
                }
            }
            work.needs.values().forEach(requested::addAll);
        }
        if (work.builtIn.isEmpty()) {
            sought.removeAll(work.needs.keySet());
            work.builtIn.addAll(sought);
        }
        work.write(work.index());
    }

    /** A line such as {@code kernel/fs/ext4/ext4.ko}. */
    private void addBuiltIn(String line) {
        builtIn.add(name(line.substring(line.lastIndexOf('/') + 1).replace(".ko", "")));
    }

    private void visit(String path, InputStream content, Set<String> requested) throws IOException {
        Matcher m = MODULE.matcher(path);
        if (m.matches()) {
            String name = name(m.group(1));
            if (requested.contains(name) && !needs.containsKey(name)) {
                keep(name, DebArchive.uncompressed(path, content).readAllBytes());
            }
        } else if (BUILT_IN.matcher(path).matches()) {
            new String(content.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .forEach(this::addBuiltIn);
        }
    }

    private void keep(String name, byte[] module) throws IOException {
        Files.write(folder.resolve(name + ".ko"), module);
        needs.put(name, ModuleFile.depends(module).stream().map(KernelPackages::name).toList());
    }

    /** The kernel treats a dash in a module name as an underscore. */
    private static String name(String text) {
        return text.replace('-', '_');
    }

    private Properties index() {
        Properties index = new Properties();
        for (String driver : StockModules.drivers()) {
            Set<String> files = new LinkedHashSet<>();
            boolean there = add(driver, files, new HashSet<>());
            index.setProperty(driver, there ? String.join(" ", files) : StockModules.NONE);
        }
        return index;
    }

    private void write(Properties index) throws IOException {
        try (OutputStream out = Files.newOutputStream(folder.resolve(StockModules.INDEX))) {
            index.store(out, null);
        }
    }

    /** Adds a module after its dependencies; returns false if any is missing. */
    private boolean add(String name, Set<String> files, Set<String> seen) {
        if (builtIn.contains(name) || !seen.add(name)) {
            return true;
        }
        List<String> first = needs.get(name);
        if (first == null) {
            return false;
        }
        for (String each : first) {
            if (!add(each, files, seen)) {
                return false;
            }
        }
        files.add(name + ".ko");
        return true;
    }
}
