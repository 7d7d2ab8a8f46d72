package io.queztl.guests.kernel;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.guests.stock.AptSources;
import io.queztl.guests.stock.Bundles;
import io.queztl.guests.stock.PackageSource;
import io.queztl.guests.stock.Provenance;
import io.queztl.vmm.boot.AnyCompression;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.jspecify.annotations.Nullable;

/**
 * Debian's {@code linux-source} package, fetched or taken from one of the {@link Bundles}, and
 * unpacked in the cache until the kernel is built.
 */
public final class DebianSource implements AutoCloseable {
    /** The name of its folder in bundles. */
    public static final String EXPORTED = "linux-source";

    /** Also the name of Ubuntu's, which bzip2 has compressed. */
    private static final String ARCHIVE = "source.tar.xz";

    private static final String VERSION = "version";
    private static final String PACKAGE = "linux-source";

    /**
     * Inside the source tree, so that paths are relative and the build is reproducible anywhere.
     */
    private static final String OBJECTS = "build-queztl";

    /** Never compiled for a VM, like the other architectures: together a third of the source. */
    private static final List<String> EXCLUDED =
            List.of("Documentation/", "drivers/gpu/drm/amd/", "samples/", "tools/testing/");

    private static final String PROCESSORS = "arch/", OURS = "arch/x86/";

    private final Consumer<String> progress;
    private final Path top;

    /** Written last; marks the source as complete. */
    private final Path mark;

    private final @Nullable Path work;
    private final @Nullable PackageSource packages;
    private final @Nullable Path bundled;
    private final String version;

    /**
     * Selects the source left by an earlier build, that of a bundle, or else the newest package.
     *
     * @param progress receives a line for each slow step
     */
    DebianSource(CacheFolder cache, AptSources sources, Consumer<String> progress)
            throws IOException {
        this.progress = progress;
        Path home = cache.folder(KernelSource.HOME + "/debian" + sources.key());
        top = home.resolve("linux");
        mark = home.resolve(VERSION);
        bundled =
                Files.exists(mark)
                        ? null
                        : Bundles.find(
                                cache.home(),
                                EXPORTED + sources.key(),
                                folder -> Files.exists(folder.resolve(VERSION)));
        if (bundled != null || Files.exists(mark)) {
            work = null;
            packages = null;
            version = Files.readString(bundled == null ? mark : bundled.resolve(VERSION));
            return;
        }
        Path folder = WorkFolder.make(home, "apt");
        String found = "";
        PackageSource lists;
        try {
            lists = PackageSource.open(folder, sources, cache.home(), progress);
            found = lists.version(lists.update(List.of(PACKAGE)));
        } finally {
            if (found.isEmpty()) {
                FileTrees.deleteQuietly(folder);
            }
        }
        work = folder;
        packages = lists;
        version = found;
    }

    /** Returns the version of Debian's package. */
    String version() {
        return version;
    }

    /** Returns the source, and fetches it if needed. */
    KernelSource fetch() throws IOException {
        if (packages != null && work != null) {
            export(packages, work, progress);
        }
        Path from = bundled != null ? bundled : work;
        if (from != null) {
            progress.accept("unpacking %s %s".formatted(PACKAGE, version));
            unpack(from.resolve(ARCHIVE), top);
            Files.writeString(mark, version);
        }
        return new KernelSource(top, top.resolve(OBJECTS));
    }

    /** Downloads the source's archive into a folder, with its version and {@link Provenance}. */
    public static void export(PackageSource packages, Path folder, Consumer<String> progress)
            throws IOException {
        String name = packages.update(List.of(PACKAGE));
        for (PackageSource.Dependency each : packages.dependencies(PACKAGE)) {
            name = each.name().startsWith(PACKAGE + "-") ? each.name() : name;
        }
        progress.accept(packages.announcement(name));
        String debian = "usr/src/%s.tar.xz".formatted(name);
        String ubuntu = "usr/src/%s/%1$s.tar.bz2".formatted(name);
        packages.extract(name, List.of(debian, ubuntu), folder.resolve(ARCHIVE));
        new Provenance(folder.resolve(Provenance.FOLDER)).add(packages, name);
        Files.writeString(folder.resolve(VERSION), packages.version(PACKAGE));
    }

    /** Unpacks the needed files from an archive with a single top-level folder. */
    private static void unpack(Path archive, Path top) throws IOException {
        FileTrees.deleteQuietly(top);
        try (InputStream in = new BufferedInputStream(Files.newInputStream(archive), 1 << 16);
                TarArchiveInputStream tar = new TarArchiveInputStream(AnyCompression.open(in))) {
            TarArchiveEntry entry;
            while ((entry = tar.getNextEntry()) != null) {
                String name = entry.getName().replaceFirst("^(\\./)?[^/]+/", "");
                Path path = top.resolve(name).normalize();
                if (!path.startsWith(top)) {
                    throw new IOException(
                            "the source archive has a path outside its folder: " + name);
                }
                if (entry.isDirectory()) {
                    Files.createDirectories(path);
                } else if (isNeeded(name)) {
                    write(entry, tar, path);
                }
            }
        }
    }

    private static void write(TarArchiveEntry entry, InputStream content, Path path)
            throws IOException {
        if (entry.isSymbolicLink()) {
            Files.createSymbolicLink(path, Path.of(entry.getLinkName()));
        } else if (entry.isFile()) {
            Files.copy(content, path);
            if ((entry.getMode() & 0100) != 0 && !path.toFile().setExecutable(true)) {
                throw new IOException("cannot make " + path + " executable");
            }
        }
    }

    private static boolean isNeeded(String name) {
        String file = name.substring(name.lastIndexOf('/') + 1);
        return file.startsWith("Kconfig")
                || EXCLUDED.stream().noneMatch(name::startsWith)
                        && (!name.startsWith(PROCESSORS) || name.startsWith(OURS));
    }

    /** Deletes the source and its build output. */
    void delete() throws IOException {
        Files.deleteIfExists(mark);
        FileTrees.deleteQuietly(top);
    }

    /** Deletes apt's working folder. */
    @Override
    public void close() {
        if (work != null) {
            FileTrees.deleteQuietly(work);
        }
    }
}
