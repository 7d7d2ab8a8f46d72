package io.queztl.guests.stock;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.FolderWriter;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Debian's stock kernel and busybox, fetched once with the host's apt and cached. {@code
 * stock.properties} is written last and marks the set as complete.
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
        CLOUD("debian", "linux-image-cloud-amd64", "linux-image-virtual"),

        /** With all drivers. */
        GENERIC("debian-generic", "linux-image-amd64", "linux-image-generic");

        /** Its folder in the cache. */
        private final String folder;

        /** The packages that depend on the newest kernel: Debian's, Ubuntu's. */
        private final List<String> packages;

        Flavour(String folder, String... packages) {
            this.folder = folder;
            this.packages = List.of(packages);
        }
    }

    /** Returns this guest with another kernel, whose modules are in {@code folder}. */
    public StockGuest with(Path otherKernel, String otherRelease, Path folder) {
        return new StockGuest(otherKernel, busybox, otherRelease, folder);
    }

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

    /**
     * Like {@link #obtain}, but fetches again if an earlier version cached the kernel without these
     * drivers of {@link StockModules}.
     */
    public static StockGuest obtainWith(
            CacheFolder cache, Flavour flavour, List<String> drivers, Consumer<String> progress) {
        return obtain(cache, AptSources.of(cache.home()), flavour, drivers, progress);
    }

    /** Finds or fetches the files, using the given apt sources. */
    static StockGuest obtain(
            CacheFolder cache, AptSources sources, Flavour flavour, Consumer<String> progress) {
        return obtain(cache, sources, flavour, List.of(), progress);
    }

    static StockGuest obtain(
            CacheFolder cache,
            AptSources sources,
            Flavour flavour,
            List<String> drivers,
            Consumer<String> progress) {
        String name = flavour.folder + sources.key();
        Path folder = folder(cache, name);
        StockGuest cached = cached(folder, drivers);
        if (cached != null) {
            return cached;
        }
        try {
            return cache.locked(
                    name,
                    progress,
                    () -> {
                        StockGuest old = adopted(folder, flavour);
                        StockGuest meanwhile = cached(folder, drivers);
                        if (meanwhile != null) {
                            return meanwhile;
                        }
                        try {
                            return fetch(folder, cache.home(), sources, flavour, progress);
                        } catch (IOException e) {
                            if (old == null) {
                                throw e;
                            }
                            progress.accept(
                                    "cannot fetch a newer kernel (%s); using the cached one"
                                            .formatted(CacheFolder.reason(e)));
                            return old;
                        }
                    });
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot fetch Debian's kernel: %s, or name a kernel with --kernel."
                            .formatted(AptException.describe(e)),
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

    /** Returns the cached files of a flavour, which are in one folder; none if it is incomplete. */
    public static List<Path> cachedFiles(CacheFolder cache, Flavour flavour) throws IOException {
        Path folder = folder(cache, flavour.folder + AptSources.of(cache.home()).key());
        StockGuest guest = cached(folder, List.of());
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
        cache.locked(name, () -> cached(folder, List.of()) != null || adopt(folder, files));
    }

    private static boolean adopt(Path folder, FolderWriter files) throws IOException {
        Path work = WorkFolder.make(folder, "apt");
        try {
            files.write(work);
            StockGuest guest = cached(work, List.of());
            if (guest == null) {
                throw new IOException("the files of the stock kernel are incomplete");
            }
            CacheFolder.delete(folder.resolve(PROPERTIES));
            for (Path part :
                    List.of(guest.kernel, guest.busybox, guest.modules, work.resolve(PROPERTIES))) {
                if (!work.equals(part.getParent()) || !part.equals(part.normalize())) {
                    throw new IOException("the stock kernel names a file outside its folder");
                }
                CacheFolder.delete(folder.resolve(work.relativize(part)));
                DurableFiles.publish(part, folder.resolve(work.relativize(part)));
            }
            return true;
        } finally {
            CacheFolder.delete(work);
        }
    }

    /** Returns the read-only folder of that name that came with Queztl, or else the cache's. */
    private static Path folder(CacheFolder cache, String name) {
        String bundled = cache.home().environment().getOrDefault("QUEZTL_STOCK_DIR", "");
        return bundled.startsWith("/") && read(Path.of(bundled, name)) != null
                ? Path.of(bundled, name)
                : cache.folder(name);
    }

    private static @Nullable StockGuest cached(Path folder, List<String> drivers) {
        StockGuest guest = read(folder);
        return guest != null && StockModules.complete(guest.modules, drivers) ? guest : null;
    }

    /**
     * Returns what an earlier version cached. It may lack modules, but is a fallback if nothing can
     * be fetched.
     */
    private static @Nullable StockGuest adopted(Path folder, Flavour flavour) throws IOException {
        StockGuest guest = read(folder);
        if (guest == null) {
            return null;
        }
        if (Files.notExists(guest.modules.resolve(StockModules.INDEX))) {
            KernelPackages.adopt(guest.modules, flavour == Flavour.CLOUD);
        }
        return guest;
    }

    private static @Nullable StockGuest read(Path folder) {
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

    /** Returns the kernel's package, followed by any packages with its modules. */
    private static List<String> kernelPackages(Apt apt, String newest) throws IOException {
        List<String> names = new ArrayList<>();
        List<String> beside = apt.dependencies(newest);
        for (String name : beside) {
            if (name.matches("linux-image-(unsigned-)?[0-9].*")) {
                names.add(name);
                names.addAll(apt.dependencies(name));
                break;
            }
        }
        if (names.isEmpty()) {
            throw new IOException("package %s does not depend on a kernel".formatted(newest));
        }
        names.addAll(beside);
        String kernel = names.getFirst();
        names.removeIf(name -> !name.equals(kernel) && !name.startsWith("linux-modules-"));
        return names.stream().distinct().toList();
    }

    private static StockGuest fetch(
            Path folder, Home home, AptSources sources, Flavour flavour, Consumer<String> progress)
            throws IOException {
        Path work = WorkFolder.make(folder, "apt");
        try {
            Apt apt = new Apt(work, sources, home);
            progress.accept("updating apt's package lists");
            List<String> names = kernelPackages(apt, apt.update(flavour.packages));
            String release = names.getFirst().replaceFirst("^linux-image-(unsigned-)?", "");
            List<Path> files = new ArrayList<>();
            for (String name : names) {
                progress.accept(apt.announcement(name));
                files.add(apt.download(name));
            }
            Path kernel = folder.resolve("vmlinuz-" + release);
            Path modules = Files.createDirectories(folder.resolve("modules-" + release));
            KernelPackages.unpack(files, kernel, modules);

            progress.accept(apt.announcement(BUSYBOX_PACKAGE));
            Path busybox = folder.resolve("busybox");
            new DebArchive(apt.download(BUSYBOX_PACKAGE))
                    .extract(n -> n.endsWith("bin/busybox"), "busybox", busybox);

            Properties p = new Properties();
            p.setProperty("release", release);
            p.setProperty("kernel", String.valueOf(kernel.getFileName()));
            p.setProperty("kernel.bytes", Long.toString(Files.size(kernel)));
            p.setProperty("modules", String.valueOf(modules.getFileName()));
            p.setProperty("busybox", String.valueOf(busybox.getFileName()));
            p.setProperty("busybox.bytes", Long.toString(Files.size(busybox)));
            Path part = work.resolve(PROPERTIES);
            try (OutputStream out = Files.newOutputStream(part)) {
                p.store(out, null);
            }
            for (Path named : List.of(kernel, modules, busybox)) {
                DurableFiles.syncTree(named);
            }
            CacheFolder.delete(folder.resolve(PROPERTIES));
            DurableFiles.publishOver(part, folder.resolve(PROPERTIES));
            return new StockGuest(kernel, busybox, release, modules);
        } finally {
            CacheFolder.delete(work);
        }
    }
}
