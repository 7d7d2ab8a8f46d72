package io.queztl.guests.stock;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Extracts a kernel and the modules of {@link StockModules} from a distribution's packages, however
 * these divide them. Modules may be compressed. Each declares its dependencies, and {@code
 * modules.builtin} lists the built-in drivers.
 */
final class KernelPackages {
    private static final Pattern MODULE =
            Pattern.compile("(?:usr/)?lib/modules/[^/]+/.*?([^/]+)\\.ko(?:\\.xz|\\.zst|\\.gz)?");
    private static final Pattern BUILT_IN =
            Pattern.compile("(?:usr/)?lib/modules/([^/]+)/modules\\.builtin");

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

    /** The releases that the lists of built-in drivers are for. */
    private final Set<String> listed = new HashSet<>();

    /** The kernel's release, once it is found. */
    private @Nullable String release;

    private KernelPackages(Path folder) {
        this.folder = folder;
    }

    /**
     * Downloads the packages behind a metapackage, and extracts the kernel and its modules.
     *
     * @param kernel where the bzImage goes
     * @param modules an empty folder for the modules and their index
     * @param provenance receives the packages' records
     * @return the kernel's release
     * @throws AptException if the packages do not make a kernel that can run a guest
     */
    static String fetch(
            PackageSource packages,
            String metapackage,
            Path kernel,
            Path modules,
            Provenance provenance,
            Consumer<String> progress)
            throws IOException {
        KernelPackages work = new KernelPackages(modules);
        KernelSearch search = new KernelSearch(packages, metapackage);
        Set<String> requested = new HashSet<>(StockModules.drivers());
        requested.addAll(LIKELY);
        Map<DebArchive, Set<String>> contents = new LinkedHashMap<>();
        for (String name; (name = search.next(work.isComplete())) != null; ) {
            progress.accept(packages.announcement(name));
            DebArchive archive = new DebArchive(packages.download(name));
            contents.put(archive, work.survey(archive, requested, kernel, provenance));
            provenance.add(packages, name);
            work.extractDependencies(contents, requested);
        }
        if (work.release == null || !work.missing().isEmpty()) {
            throw new AptException(
                    "package %s and its dependencies lack %s"
                            .formatted(metapackage, work.missing()),
                    StockGuest.OTHER_SOURCES);
        }
        work.write(work.index());
        return work.release;
    }

    /** Extracts what is requested from a package; returns the names of all its modules. */
    private Set<String> survey(
            DebArchive archive, Set<String> requested, Path kernel, Provenance provenance)
            throws IOException {
        Set<String> names = new HashSet<>();
        archive.visit(
                provenance.savingCopyright((path, content) -> {
                    Matcher module = MODULE.matcher(path);
                    if (module.matches()) {
                        names.add(name(module.group(1)));
                    }
                    if (!visit(path, content, requested) && release == null) {
                        release = KernelFile.save(content, kernel);
                    }
                    return true;
                }));
        return names;
    }

    /** Reads packages again for as long as they have a module that an extracted one needs. */
    private void extractDependencies(Map<DebArchive, Set<String>> contents, Set<String> requested)
            throws IOException {
        for (int before = -1; before < needs.size(); ) {
            before = needs.size();
            needs.values().forEach(requested::addAll);
            requested.removeAll(needs.keySet());
            for (Map.Entry<DebArchive, Set<String>> each : contents.entrySet()) {
                if (!Collections.disjoint(each.getValue(), requested)) {
                    each.getKey()
                            .visit((path, content) -> {
                                visit(path, content, requested);
                                return true;
                            });
                }
            }
        }
    }

    /** A kernel with the essential drivers built in still has the others as modules. */
    private boolean isComplete() {
        return missing().isEmpty() && !needs.isEmpty();
    }

    /** Names what a guest could not boot without; empty if all of it has been found. */
    private String missing() {
        if (release == null) {
            return "a kernel";
        }
        if (!listed.contains(release)) {
            return "the file modules.builtin of Linux " + release;
        }
        List<String> drivers = StockModules.lacking(index());
        return drivers.isEmpty() ? "" : "the driver " + drivers.getFirst();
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
        List<Path> files = moduleFiles(tree);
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

    /** Returns the modules and the lists of built-in drivers of a tree, sorted. */
    static List<Path> moduleFiles(Path tree) throws IOException {
        try (Stream<Path> all = Files.walk(tree.toRealPath())) {
            return all.filter(
                            file -> {
                                String path = "lib/modules/any/" + file.getFileName();
                                return MODULE.matcher(path).matches()
                                        || BUILT_IN.matcher(path).matches();
                            })
                    .filter(Files::isRegularFile)
                    .sorted()
                    .toList();
        }
    }

    /** A line such as {@code kernel/fs/ext4/ext4.ko}. */
    private void addBuiltIn(String line) {
        builtIn.add(name(line.substring(line.lastIndexOf('/') + 1).replace(".ko", "")));
    }

    /** Takes a requested module or a list of built-in drivers; false for other kinds of file. */
    private boolean visit(String path, InputStream content, Set<String> requested)
            throws IOException {
        Matcher module = MODULE.matcher(path);
        if (module.matches()) {
            String name = name(module.group(1));
            if (requested.contains(name) && !needs.containsKey(name)) {
                keep(name, DebArchive.uncompressed(path, content).readAllBytes());
            }
            return true;
        }
        Matcher list = BUILT_IN.matcher(path);
        if (!list.matches()) {
            return false;
        }
        listed.add(list.group(1));
        new String(content.readAllBytes(), StandardCharsets.UTF_8)
                .lines()
                .forEach(this::addBuiltIn);
        return true;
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
