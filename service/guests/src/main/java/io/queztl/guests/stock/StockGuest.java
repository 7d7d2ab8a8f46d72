package io.queztl.guests.stock;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.FolderWriter;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.vmm.boot.BootException;
import io.queztl.vmm.boot.BootLoader;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Debian's stock kernel and busybox: from one of the {@link Bundles}, or else fetched once and
 * cached. {@code stock.properties} is written last and marks the set as complete.
 *
 * @param kernel the bzImage
 * @param busybox the statically linked busybox
 * @param release the guest's {@code uname -r}
 * @param modules folder of the kernel's modules for {@link StockModules}
 */
public record StockGuest(Path kernel, Path busybox, String release, Path modules) {
    /** The variants of Debian's kernel. */
    public enum Flavour {
        /**
         * With the drivers of virtual machines only: a third of the size, and quicker to boot. It
         * has no 9P.
         */
        CLOUD("debian", "kernel", "linux-image-cloud-amd64", "linux-image-virtual"),

        /** With all drivers. */
        GENERIC("debian-generic", "generic-kernel", "linux-image-amd64", "linux-image-generic");

        /** Its folder in the cache. */
        private final String folder;

        private final String exported;

        /** The packages that depend on the newest kernel: Debian's, Ubuntu's. */
        private final List<String> packages;

        Flavour(String folder, String exported, String... packages) {
            this.exported = exported;
            this.folder = folder;
            this.packages = List.of(packages);
        }

        /** The name of its folder in the cache and in bundles. */
        public String folder() {
            return folder;
        }

        /** Its name for {@code queztl offline export}. */
        String exported() {
            return exported;
        }
    }

    /** Returns this guest with another kernel, whose modules are in {@code folder}. */
    public StockGuest with(Path otherKernel, String otherRelease, Path folder) {
        return new StockGuest(otherKernel, busybox, otherRelease, folder);
    }

    /** Returns the file that Queztl boots: the kernel's unpacked copy, if it has one. */
    public Path bootFile() {
        return Files.isRegularFile(unpacked()) ? unpacked() : kernel;
    }

    private Path unpacked() {
        return kernel.resolveSibling("unpacked-" + kernel.getFileName());
    }

    /** Writes that copy, which also proves that the kernel is whole. */
    private void unpack() throws IOException {
        String problem = "its compression is unknown";
        try {
            if (BootLoader.unpack(kernel, unpacked())) {
                return;
            }
        } catch (IOException | BootException e) {
            problem = Reasons.of(e);
        }
        throw new AptException(
                "cannot unpack Linux %s (%s)".formatted(release, problem),
                "check the free space in the cache, or " + OTHER_SOURCES);
    }

    /** The remedy for packages without a usable kernel. */
    static final String OTHER_SOURCES =
            "set %s to a file with the sources of Debian 13".formatted(AptSources.VARIABLE);

    static final String BUSYBOX_PACKAGE = "busybox-static";

    private static final String PROPERTIES = "stock.properties";

    /** {@link #obtain(CacheFolder, Flavour, Consumer)} of the cloud kernel. */
    public static StockGuest obtain(CacheFolder cache, Consumer<String> progress) {
        return obtain(cache, Flavour.CLOUD, progress);
    }

    /**
     * Finds the files in the cache, or fetches them.
     *
     * @param flavour which kernel
     * @param progress receives a line for each slow step
     * @throws CommandException if apt, the network or the package is unavailable
     */
    public static StockGuest obtain(CacheFolder cache, Flavour flavour, Consumer<String> progress) {
        return obtain(cache, AptSources.of(cache.home()), flavour, progress);
    }

    /** Finds or fetches the files, using the given apt sources. */
    static StockGuest obtain(
            CacheFolder cache, AptSources sources, Flavour flavour, Consumer<String> progress) {
        String name = flavour.folder + sources.key();
        Path folder = folder(cache, name);
        if (cached(folder) instanceof StockGuest cached) {
            return cached;
        }
        try {
            return cache.locked(
                    name,
                    progress,
                    () -> {
                        URL artifact = Bundles.inArtifact(name + "/" + PROPERTIES);
                        if (artifact != null && cached(folder) == null) {
                            adopt(folder, work -> Bundles.unpack(artifact, work));
                        }
                        return cached(folder) instanceof StockGuest meanwhile
                                ? meanwhile
                                : fetch(folder, cache.home(), sources, flavour, progress);
                    });
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot fetch Debian's kernel and busybox: %s, or %s."
                            .formatted(
                                    AptException.describe(e),
                                    Bundles.advice(cache.home(), flavour.exported)),
                    e);
        }
    }

    /**
     * Returns a fingerprint of the files of {@link #obtain}, without reading them.
     *
     * @return null if they are not cached
     */
    public static @Nullable String identity(CacheFolder cache, Flavour flavour) {
        Path folder = folder(cache, flavour.folder + AptSources.of(cache.home()).key());
        StockGuest guest = read(folder);
        try {
            return guest == null
                    ? null
                    : FileIdentity.of(guest.kernel)
                            + FileIdentity.of(guest.busybox)
                            + FileIdentity.of(guest.modules.resolve(StockModules.INDEX));
        } catch (IOException e) {
            return null;
        }
    }

    /**
     * Says where the cloud kernel is, or asks the package sources for it. Downloads only their
     * indexes.
     *
     * @return a clause
     * @throws IOException if it cannot be obtained, with the remedy
     */
    public static String locate(CacheFolder cache) throws IOException {
        AptSources sources = AptSources.of(cache.home());
        String name = Flavour.CLOUD.folder + sources.key();
        Path folder = folder(cache, name);
        if (read(folder) instanceof StockGuest guest) {
            return "%s is installed in %s".formatted(guest.release, folder);
        }
        if (Bundles.inArtifact(name + "/" + PROPERTIES) != null) {
            return "it is in the artifact queztl-stock";
        }
        Path work = WorkFolder.make(folder, "apt");
        try {
            PackageSource packages = packagesFor(folder, work, sources, cache.home(), _ -> {});
            String newest = newestPackage(packages, Flavour.CLOUD, folder);
            return "the package sources list %s %s and %s, which the first run downloads"
                    .formatted(
                            newest,
                            packages.version(newest),
                            packages.update(List.of(BUSYBOX_PACKAGE)));
        } catch (IOException e) {
            throw new IOException(
                    "%s, or %s"
                            .formatted(
                                    AptException.describe(e),
                                    Bundles.advice(cache.home(), Flavour.CLOUD.exported)),
                    e);
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    /**
     * Obtains a flavour, and copies it with all drivers and its {@link Provenance} into a folder.
     *
     * @return false, with nothing copied, if the cache lacks its provenance, as it does for a
     *     kernel from another node
     */
    public static boolean export(
            CacheFolder cache, Flavour flavour, Path target, Consumer<String> progress)
            throws IOException {
        StockGuest guest = obtain(cache, flavour, progress);
        if (!Files.isDirectory(guest.licenses())) {
            return false;
        }
        for (Path part : guest.parts()) {
            Bundles.copy(part, target.resolve(String.valueOf(part.getFileName())));
        }
        return true;
    }

    private Path licenses() {
        return kernel.resolveSibling(Provenance.FOLDER + "-" + release);
    }

    /** Its files and folders, in the order in which they are published. */
    private List<Path> parts() {
        Path properties = kernel.resolveSibling(PROPERTIES);
        return Files.isDirectory(licenses())
                ? List.of(kernel, busybox, modules, licenses(), properties)
                : List.of(kernel, busybox, modules, properties);
    }

    /** Returns the cached files of a flavour, which are in one folder; none if it is incomplete. */
    public static List<Path> cachedFiles(CacheFolder cache, Flavour flavour) throws IOException {
        Path folder = folder(cache, flavour.folder + AptSources.of(cache.home()).key());
        StockGuest guest = cached(folder);
        if (guest == null) {
            return List.of();
        }
        List<Path> files =
                new ArrayList<>(List.of(folder.resolve(PROPERTIES), guest.kernel, guest.busybox));
        try (Stream<Path> modules = Files.list(guest.modules)) {
            modules.filter(Files::isRegularFile).forEach(files::add);
        }
        return files;
    }

    /** Caches the {@link #cachedFiles} of another node, unless this node has its own. */
    public static void adopt(CacheFolder cache, Flavour flavour, FolderWriter files)
            throws IOException {
        String name = flavour.folder + AptSources.of(cache.home()).key();
        Path folder = folder(cache, name);
        cache.locked(name, () -> cached(folder) != null || adopt(folder, files));
    }

    private static boolean adopt(Path folder, FolderWriter files) throws IOException {
        Path work = WorkFolder.make(folder, "apt");
        try {
            files.write(work);
            // An old backup's kernel may lack drivers. Its first use replaces it.
            if (!(readAny(work) instanceof StockGuest guest)
                    || !StockModules.complete(guest.modules)) {
                throw new IOException("the files of the stock kernel are incomplete");
            }
            FileTrees.deleteQuietly(folder.resolve(PROPERTIES));
            FileTrees.deleteQuietly(folder.resolve(String.valueOf(guest.unpacked().getFileName())));
            List<Path> parts = new ArrayList<>(guest.parts());
            if (Files.isRegularFile(guest.unpacked())) {
                parts.addFirst(guest.unpacked());
            }
            for (Path part : parts) {
                if (!work.equals(part.getParent()) || !part.equals(part.normalize())) {
                    throw new IOException("the stock kernel names a file outside its folder");
                }
                FileTrees.deleteQuietly(folder.resolve(work.relativize(part)));
                DurableFiles.publish(part, folder.resolve(work.relativize(part)));
            }
            return true;
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    /** Returns the folder of that name in a bundle, or else the cache's. */
    private static Path folder(CacheFolder cache, String name) {
        Path bundled = Bundles.find(cache.home(), name, folder -> cached(folder) != null);
        return bundled != null ? bundled : cache.folder(name);
    }

    private static @Nullable StockGuest cached(Path folder) {
        return read(folder) instanceof StockGuest guest && StockModules.complete(guest.modules)
                ? guest
                : null;
    }

    /** Unlike {@link #cached}, this does not look for the file of each module. */
    private static @Nullable StockGuest read(Path folder) {
        return readAny(folder) instanceof StockGuest guest && StockModules.isUsable(guest.modules)
                ? guest
                : null;
    }

    private static @Nullable StockGuest readAny(Path folder) {
        Properties p = new Properties();
        try (InputStream in = Files.newInputStream(folder.resolve(PROPERTIES))) {
            p.load(in);
            StockGuest guest =
                    new StockGuest(
                            folder.resolve(p.getProperty("kernel", "")),
                            folder.resolve(p.getProperty("busybox", "")),
                            p.getProperty("release", ""),
                            folder.resolve(p.getProperty("modules", "")));
            boolean whole =
                    Long.toString(Files.size(guest.kernel)).equals(p.getProperty("kernel.bytes"))
                            && Long.toString(Files.size(guest.busybox))
                                    .equals(p.getProperty("busybox.bytes"));
            return whole ? guest : null;
        } catch (IOException | IllegalArgumentException e) {
            return null;
        }
    }

    /** A folder that has Ubuntu's kernel keeps that, because stored VMs boot from it. */
    private static PackageSource packagesFor(
            Path folder, Path work, AptSources sources, Home home, Consumer<String> progress)
            throws IOException {
        return readAny(folder) instanceof StockGuest cached && cached.release.endsWith("-generic")
                ? PackageSource.open(work, sources, home, progress)
                : KernelSources.OF_HOST.open(work, sources, home, progress);
    }

    /**
     * Returns the package that depends on the newest kernel. Debian 12 has 6.12 beside its default
     * of 6.1, which takes a page fault for each 4 KiB of a small heap. A folder that has 6.1 keeps
     * that series, because stored VMs boot from it.
     */
    private static String newestPackage(PackageSource packages, Flavour flavour, Path folder)
            throws IOException {
        String usual = packages.update(flavour.packages);
        if (readAny(folder) instanceof StockGuest cached && cached.release.startsWith("6.1.")) {
            return usual;
        }
        String newer = usual.replace("linux-image-", "linux-image-6.12-");
        return packages.version(usual).startsWith("6.1.") && !packages.version(newer).isEmpty()
                ? newer
                : usual;
    }

    /** Only a complete and checked set reaches the cache; the caller holds the folder's lock. */
    private static StockGuest fetch(
            Path folder, Home home, AptSources sources, Flavour flavour, Consumer<String> progress)
            throws IOException {
        Path downloads = WorkFolder.make(folder, "apt");
        try {
            PackageSource packages = packagesFor(folder, downloads, sources, home, progress);
            String newest = newestPackage(packages, flavour, folder);
            adopt(folder, work -> download(packages, newest, work, progress));
        } finally {
            FileTrees.deleteQuietly(downloads);
        }
        if (read(folder) instanceof StockGuest guest) {
            return guest;
        }
        throw new IOException("its files have been deleted from " + folder);
    }

    /** Downloads the newest kernel of a flavour and busybox into the empty folder of an export. */
    public static void fetch(
            CacheFolder cache, Path folder, Flavour flavour, Consumer<String> progress)
            throws IOException {
        Path downloads = WorkFolder.make(cache.folder("export"), "apt");
        try {
            Home home = cache.home();
            PackageSource packages =
                    packagesFor(folder, downloads, AptSources.of(home), home, progress);
            String newest = newestPackage(packages, flavour, folder);
            Files.delete(download(packages, newest, folder, progress).unpacked());
        } finally {
            FileTrees.deleteQuietly(downloads);
        }
    }

    /** Fills an empty folder. */
    private static StockGuest download(
            PackageSource packages, String metapackage, Path folder, Consumer<String> progress)
            throws IOException {
        // The final names include the release, which only the kernel's file tells.
        Path kernel = folder.resolve("vmlinuz");
        Path modules = Files.createDirectory(folder.resolve("modules"));
        Path licenses = folder.resolve(Provenance.FOLDER);
        Provenance provenance = new Provenance(licenses);
        String release =
                KernelPackages.fetch(packages, metapackage, kernel, modules, provenance, progress);
        StockGuest guest =
                new StockGuest(
                        Files.move(kernel, folder.resolve("vmlinuz-" + release)),
                        folder.resolve("busybox"),
                        release,
                        Files.move(modules, folder.resolve("modules-" + release)));
        guest.unpack();

        progress.accept(packages.announcement(BUSYBOX_PACKAGE));
        DebArchive busybox = new DebArchive(packages.download(BUSYBOX_PACKAGE));
        busybox.extract(n -> n.endsWith("bin/busybox"), "busybox", guest.busybox);
        busybox.visit(provenance.savingCopyright((_, _) -> true));
        provenance.add(packages, BUSYBOX_PACKAGE);
        Files.move(licenses, guest.licenses());
        guest.writeProperties();
        return guest;
    }

    private void writeProperties() throws IOException {
        Properties p = new Properties();
        p.setProperty("release", release);
        p.setProperty("kernel", String.valueOf(kernel.getFileName()));
        p.setProperty("kernel.bytes", Long.toString(Files.size(kernel)));
        p.setProperty("modules", String.valueOf(modules.getFileName()));
        p.setProperty("busybox", String.valueOf(busybox.getFileName()));
        p.setProperty("busybox.bytes", Long.toString(Files.size(busybox)));
        try (OutputStream out = Files.newOutputStream(kernel.resolveSibling(PROPERTIES))) {
            p.store(out, null);
        }
    }
}
