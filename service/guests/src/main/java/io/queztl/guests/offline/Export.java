package io.queztl.guests.offline;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.guests.Resource;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.kernel.DebianSource;
import io.queztl.guests.stock.AptException;
import io.queztl.guests.stock.AptSources;
import io.queztl.guests.stock.LlvmPackages;
import io.queztl.guests.stock.PackageSource;
import io.queztl.guests.stock.Provenance;
import io.queztl.guests.stock.StockFirmware;
import io.queztl.guests.stock.StockGuest;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Writes a folder of {@link io.queztl.guests.stock.Bundles}. Each part appears whole or not at all.
 */
public final class Export {
    /** Lists the source packages, and marks a folder as an export. */
    private static final String SOURCES = "SOURCES.txt";

    private static final String HEADING = "Exported by Queztl, format 1";

    /** What can be exported. */
    public enum Part {
        /** The stock kernel, its modules and busybox. */
        KERNEL(StockGuest.Flavour.CLOUD.folder()),
        /** The kernel with drivers for a screen, 9P and assigned devices. */
        GENERIC_KERNEL(StockGuest.Flavour.GENERIC.folder()),
        /** SeaBIOS and OVMF. */
        FIRMWARE(StockFirmware.FOLDER),
        /** The GPU's compiler. */
        GPU(LlvmPackages.FOLDER),
        /** The source for {@code kernel build}. */
        KERNEL_SOURCE(DebianSource.EXPORTED),
        /** The disk of {@code run debian}. */
        DEBIAN(DebianImage.FOLDER);

        /** Those that are exported if none is named. */
        public static final List<Part> USUAL = List.of(KERNEL, GENERIC_KERNEL, FIRMWARE, GPU);

        private final String folder;

        Part(String folder) {
            this.folder = folder;
        }

        /**
         * Returns the part with a name of the command line.
         *
         * @throws CommandException if there is none
         */
        public static Part named(String name) {
            for (Part part : values()) {
                if (part.toString().equals(name)) {
                    return part;
                }
            }
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "unknown part '%s'; expected one of %s."
                            .formatted(
                                    name,
                                    Stream.of(values())
                                            .map(Part::toString)
                                            .collect(Collectors.joining(", "))));
        }

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    private final CacheFolder cache;
    private final List<Integer> llvmVersions;
    private final Consumer<String> progress;
    private @Nullable Path downloads;
    private @Nullable PackageSource packages;

    /**
     * Prepares an export.
     *
     * @param llvmVersions the major versions that the GPU can use, in order of preference
     * @param progress receives a line for each slow step
     */
    public Export(CacheFolder cache, List<Integer> llvmVersions, Consumer<String> progress) {
        this.cache = cache;
        this.llvmVersions = llvmVersions;
        this.progress = progress;
    }

    /**
     * Writes parts into a folder that is new, empty or an earlier export, whose other parts stay.
     *
     * @throws CommandException if a part cannot be fetched or written
     */
    public void write(Path folder, List<Part> parts) {
        try {
            claim(folder);
            for (Part part : parts) {
                write(folder, part);
                writeSources(folder);
            }
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot export to %s: %s."
                            .formatted(
                                    folder,
                                    e instanceof AptException
                                            ? AptException.describe(e)
                                            : Reasons.of(e)),
                    e);
        } finally {
            if (downloads != null) {
                FileTrees.deleteQuietly(downloads);
            }
            downloads = null;
            packages = null;
        }
    }

    private static void claim(Path folder) throws IOException {
        if (Files.exists(folder) && !isExport(folder)) {
            String[] names = folder.toFile().list();
            if (names == null || names.length > 0) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "cannot export to %s: it is neither an empty folder nor an export; name a new folder."
                                .formatted(folder));
            }
        }
        writeSources(DurableFiles.createFolders(folder));
    }

    /** Other folders may have a file of that name, and subfolders that must not be replaced. */
    private static boolean isExport(Path folder) throws IOException {
        if (!Files.isRegularFile(folder.resolve(SOURCES))) {
            return false;
        }
        try (BufferedReader in =
                Files.newBufferedReader(folder.resolve(SOURCES), StandardCharsets.ISO_8859_1)) {
            return HEADING.equals(in.readLine());
        }
    }

    private void write(Path top, Part part) throws IOException {
        progress.accept("exporting " + part);
        // A name without a random suffix: the next export deletes what a killed one has left.
        Path work = top.resolve("." + part.folder + DurableFiles.PART);
        FileTrees.deleteQuietly(work);
        Files.createDirectory(work);
        try {
            switch (part) {
                case KERNEL -> writeKernel(StockGuest.Flavour.CLOUD, work);
                case GENERIC_KERNEL -> writeKernel(StockGuest.Flavour.GENERIC, work);
                case FIRMWARE -> StockFirmware.export(packages(), work, progress);
                case GPU -> LlvmPackages.export(packages(), llvmVersions, work, progress);
                case KERNEL_SOURCE -> DebianSource.export(packages(), work, progress);
                case DEBIAN -> DebianImage.export(cache, work, progress);
            }
            makeReadable(work);
            FileTrees.deleteQuietly(top.resolve(part.folder));
            DurableFiles.publish(work, top.resolve(part.folder));
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    /** A kernel that came from another node has no record of its packages. */
    private void writeKernel(StockGuest.Flavour flavour, Path folder) throws IOException {
        if (!StockGuest.export(cache, flavour, folder, progress)) {
            StockGuest.fetch(cache, folder, flavour, progress);
        }
    }

    private PackageSource packages() throws IOException {
        if (packages == null) {
            Path work = downloads = WorkFolder.make(cache.folder("export"), "apt");
            packages =
                    PackageSource.open(work, AptSources.of(cache.home()), cache.home(), progress);
        }
        return packages;
    }

    /** Other users run VMs from an installed package. */
    private static void makeReadable(Path top) throws IOException {
        List<Path> files;
        try (Stream<Path> all = Files.walk(top)) {
            files = all.toList();
        }
        for (Path file : files) {
            String mode = Files.isExecutable(file) ? "rwxr-xr-x" : "rw-r--r--";
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(mode));
        }
    }

    private static void writeSources(Path top) throws IOException {
        StringBuilder text =
                new StringBuilder(HEADING + "\n\n")
                        .append(
                                new String(
                                        Resource.read(Export.class, SOURCES),
                                        StandardCharsets.UTF_8));
        for (Part part : Part.values()) {
            Path folder = top.resolve(part.folder);
            if (Files.isDirectory(folder)) {
                text.append('\n').append(part.folder).append("/\n");
                Provenance.lines(folder).forEach(line -> text.append("  " + line + "\n"));
                if (part == Part.DEBIAN) {
                    text.append("  see /var/lib/dpkg/status and /usr/share/doc on the disk\n");
                }
            }
        }
        DurableFiles.write(top.resolve(SOURCES), text.toString());
        makeReadable(top.resolve(SOURCES));
    }
}
