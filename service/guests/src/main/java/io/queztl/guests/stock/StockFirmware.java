package io.queztl.guests.stock;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.FolderWriter;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Firmware from Debian's packages: installed on the host, in one of the {@link Bundles}, or else
 * fetched once and cached.
 *
 * @param rom the firmware code
 * @param variables the initial contents of its variable store, or null
 */
public record StockFirmware(Path rom, @Nullable Path variables) {
    /** The name of its folder in the cache and in bundles. */
    public static final String FOLDER = "firmware";

    private static final Path HOST = Path.of("/");

    /** A package and its firmware files, without the leading slash. */
    private record Source(String packageName, List<String> files) {}

    /** In search order; none needs system management mode. */
    private static final List<Source> OVMF =
            List.of(
                    new Source(
                            "ovmf",
                            List.of(
                                    "usr/share/OVMF/OVMF_CODE_4M.fd",
                                    "usr/share/OVMF/OVMF_VARS_4M.fd")),
                    new Source(
                            "ovmf",
                            List.of("usr/share/OVMF/OVMF_CODE.fd", "usr/share/OVMF/OVMF_VARS.fd")));

    private static final List<Source> SEABIOS =
            List.of(new Source("seabios", List.of("usr/share/seabios/bios-256k.bin")));

    private static final List<Source> VGA_BIOS =
            List.of(new Source("seabios", List.of("usr/share/seabios/vgabios-isavga.bin")));

    /** Finds or fetches SeaBIOS's option ROM for a VGA, like {@link #seabios}. */
    public static Path vgaBios(CacheFolder cache, Consumer<String> progress) {
        return obtain(VGA_BIOS, cache, progress).rom;
    }

    /**
     * Finds or fetches SeaBIOS.
     *
     * @param progress receives a line for each slow step
     * @throws CommandException if it is unavailable
     */
    public static StockFirmware seabios(CacheFolder cache, Consumer<String> progress) {
        return obtain(SEABIOS, cache, progress);
    }

    /** Finds or fetches OVMF, the UEFI firmware, like {@link #seabios}. */
    public static StockFirmware ovmf(CacheFolder cache, Consumer<String> progress) {
        return obtain(OVMF, cache, progress);
    }

    /** Whether a name selects stock firmware rather than a file. */
    public static boolean isName(String name) {
        return name.equals("seabios") || name.equals("ovmf");
    }

    private static List<Source> sources(String name) {
        return name.equals("ovmf") ? OVMF : SEABIOS;
    }

    /** Returns the installed or cached files by their paths in the package; none if absent. */
    public static Map<String, Path> localFiles(String name, CacheFolder cache) {
        Path root = root(sources(name), cache);
        StockFirmware found = find(sources(name), root);
        return found == null
                ? Map.of()
                : Stream.of(found.rom, found.variables)
                        .filter(Objects::nonNull)
                        .collect(
                                Collectors.toMap(
                                        file -> root.relativize(file).toString(), file -> file));
    }

    /** Returns the host's root folder or a bundle's if it has the files, or else the cache's. */
    private static Path root(List<Source> sources, CacheFolder cache) {
        if (find(sources, HOST) != null) {
            return HOST;
        }
        Path bundled = Bundles.find(cache.home(), FOLDER, root -> find(sources, root) != null);
        return bundled != null ? bundled : cache.folder(FOLDER);
    }

    /** Downloads SeaBIOS and OVMF into an empty folder, with their {@link Provenance}. */
    public static void export(PackageSource packages, Path folder, Consumer<String> progress)
            throws IOException {
        unpack(List.of(SEABIOS.getFirst(), VGA_BIOS.getFirst()), packages, folder, progress);
        unpack(OVMF, packages, folder, progress);
    }

    /** Caches the {@link #localFiles} of another node. */
    public static void adopt(String name, CacheFolder cache, FolderWriter files)
            throws IOException {
        Path folder = cache.folder(FOLDER);
        Path work = WorkFolder.make(folder, "apt");
        try {
            files.write(work);
            cache.locked(FOLDER, () -> keepAll(sources(name), work, folder));
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    private static StockFirmware obtain(
            List<Source> sources, CacheFolder cache, Consumer<String> progress) {
        Path folder = root(sources, cache);
        StockFirmware cached = find(sources, folder);
        if (cached != null) {
            return cached;
        }
        String name = sources.getFirst().packageName;
        try {
            return cache.locked(
                    FOLDER,
                    progress,
                    () -> {
                        StockFirmware meanwhile = find(sources, folder);
                        return meanwhile != null
                                ? meanwhile
                                : fetch(sources, folder, cache.home(), progress);
                    });
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot fetch Debian's package %s: %s, %s, or name a file with --firmware."
                            .formatted(
                                    name,
                                    AptException.describe(e),
                                    Bundles.advice(cache.home(), "firmware")),
                    e);
        }
    }

    private static @Nullable StockFirmware find(List<Source> sources, Path root) {
        for (Source source : sources) {
            List<Path> files = source.files.stream().map(root::resolve).toList();
            if (files.stream()
                    .allMatch(file ->
                            Files.isReadable(file)
                                    && Files.isRegularFile(file)
                                    && file.toFile().length() > 0)) {
                return new StockFirmware(
                        files.getFirst(), files.size() > 1 ? files.getLast() : null);
            }
        }
        return null;
    }

    private static StockFirmware fetch(
            List<Source> sources, Path folder, Home home, Consumer<String> progress)
            throws IOException {
        Path work = WorkFolder.make(folder, "apt");
        try {
            Path unpacked = work.resolve("unpacked");
            unpack(
                    sources,
                    PackageSource.open(work, AptSources.of(home), home, progress),
                    unpacked,
                    progress);
            return keepAll(sources, unpacked, folder);
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    private static void unpack(
            List<Source> sources, PackageSource packages, Path root, Consumer<String> progress)
            throws IOException {
        String name = packages.update(List.of(sources.getFirst().packageName));
        progress.accept(packages.announcement(name));
        List<String> requested = sources.stream().flatMap(s -> s.files.stream()).toList();
        for (String file : requested) {
            Files.createDirectories(root.resolve(file).getParent());
        }
        DebArchive archive = new DebArchive(packages.download(name));
        archive.extractAll(n -> requested.contains(n) ? root.resolve(n) : null);
        if (find(sources, root) == null) {
            throw new IOException("the package has no " + requested.getFirst());
        }
        Provenance provenance = new Provenance(root.resolve(Provenance.FOLDER));
        provenance.add(packages, name);
        archive.visit(provenance.savingCopyright((_, _) -> true));
    }

    private static StockFirmware keepAll(List<Source> sources, Path unpacked, Path folder)
            throws IOException {
        StockFirmware found = find(sources, unpacked);
        if (found == null) {
            throw new IOException("the package has no " + sources.getFirst().files.getFirst());
        }
        // Publish the code last: its presence marks the set as complete.
        Path variables = found.variables;
        if (variables != null) {
            keep(variables, unpacked, folder);
        }
        keep(found.rom, unpacked, folder);
        StockFirmware kept = find(sources, folder);
        if (kept == null) {
            throw new IOException("files disappeared from the cache folder " + folder);
        }
        return kept;
    }

    private static void keep(Path file, Path from, Path to) throws IOException {
        Path target = to.resolve(from.relativize(file).toString());
        DurableFiles.createFolders(target.resolveSibling(".").normalize());
        FileTrees.deleteQuietly(target);
        DurableFiles.publishOver(file, target);
    }
}
