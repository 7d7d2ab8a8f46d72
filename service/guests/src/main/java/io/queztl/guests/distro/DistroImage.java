package io.queztl.guests.distro;

import io.queztl.api.spec.Guest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.files.WorkFolder;
import io.queztl.guests.oci.DiskCopy;
import io.queztl.guests.oci.DiskSpace;
import io.queztl.guests.registry.WebDownload;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.store.snapshot.WarmStore;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The verified image of one distribution in the cache ({@code docs/formats/distros.md}). */
public final class DistroImage {
    /** The size of the sparse disk; cloud-init grows the root file system to it. */
    static final long DISK_BYTES = 20L << 30;

    private static final String DISK = ".v1.raw";

    private final Distro distro;
    private final CacheFolder cache;

    /** The name of the folder in the cache, and of its lock. */
    private final String name;

    /** Reads nothing yet. */
    public DistroImage(Distro distro, Home home) {
        this.distro = distro;
        cache = CacheFolder.of(home);
        name = "distros/" + distro.name().replace(':', '-');
    }

    /** Returns the folder with the disk or a partial download; it need not exist. */
    public Path folder() {
        return cache.root().resolve(name);
    }

    private List<File> entries() {
        File[] files = folder().toFile().listFiles();
        return files == null ? List.of() : List.of(files);
    }

    /** Returns the raw disk; null if it is not cached. */
    public @Nullable Path cached() {
        return entries().stream()
                .filter(file -> file.getName().endsWith(DISK) && file.length() == DISK_BYTES)
                .max(Comparator.comparingLong(File::lastModified))
                .map(File::toPath)
                .orElse(null);
    }

    /**
     * Returns the raw disk, and downloads it as the policy says.
     *
     * @param progress receives a line for each slow step
     * @throws CommandException if it cannot be downloaded or verified; the cached one then stays
     */
    public Path obtain(Guest.Pull policy, Consumer<String> progress) {
        if (policy != Guest.Pull.ALWAYS && cached() instanceof Path disk) {
            return disk;
        }
        if (policy == Guest.Pull.NEVER) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "the image of %1$s is not on this host; run 'queztl distro pull %1$s'."
                            .formatted(distro.name()));
        }
        cache.folder("distros");
        try {
            return cache.locked(
                    name,
                    progress,
                    () ->
                            policy != Guest.Pull.ALWAYS && cached() instanceof Path disk
                                    ? disk
                                    : pull(progress));
        } catch (IOException e) {
            throw hostFailure("store", e);
        }
    }

    private Path pull(Consumer<String> progress) throws IOException {
        progress.accept("fetching " + distro.url(cache.home()));
        Path folder = cache.folder(name);
        Path work = WorkFolder.make(cache.folder("distros"), ".new-");
        try (WebDownload web = new WebDownload(cache.home(), progress)) {
            DistroDownload download = new DistroDownload(distro, cache.home(), web, work);
            String checksum = download.checksum();
            String stem = checksum.replace(':', '-');
            Path disk = folder.resolve(stem + DISK);
            if (!disk.equals(cached())) {
                Path part = folder.resolve(stem + ".part");
                download.fetch(checksum, part);
                progress.accept("unpacking the verified image of " + distro.name());
                unpack(part, work.resolve("disk"));
                DurableFiles.publishOver(work.resolve("disk"), disk);
                DataMap.copy(work.resolve("disk"), disk);
            }
            // VMs have their own links to an older disk.
            entries().stream()
                    .map(File::toPath)
                    .filter(file -> !file.equals(disk) && !file.equals(DataMap.beside(disk)))
                    .forEach(FileTrees::deleteQuietly);
            return disk;
        } catch (IOException e) {
            if (DiskSpace.isBlamed(e, folder)) {
                throw new IOException(DiskSpace.full(folder, 0), e);
            }
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot download %s: %s; try again, or set %s to another server."
                            .formatted(
                                    distro.name(),
                                    Reasons.of(e),
                                    distro.publisher().mirrorVariable()),
                    e);
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    /** A raw disk saves each guest the decompression. An image with a backing file is refused. */
    private static void unpack(Path qcow2, Path raw) throws IOException {
        try (DiskImage source = Images.open(qcow2, ImageFormat.QCOW2, ImageOptions.READ_ONLY)) {
            if (source.size() > DISK_BYTES) {
                throw new IOException("its disk is larger than %d GiB".formatted(DISK_BYTES >> 30));
            }
            DiskCopy.toRaw(source, raw, DISK_BYTES);
        }
    }

    /**
     * Deletes the disk, any partial download, and the warm starts that have lost their use.
     *
     * @throws CommandException if there is nothing to delete, or a download is in progress
     */
    public void remove() {
        if (entries().isEmpty()) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "the image of %s is not on this host; see 'queztl distro ls'."
                            .formatted(distro.name()));
        }
        try (LockFile lock = LockFile.tryExclusive(cache.root().resolve(name + ".lock"))) {
            if (lock == null) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "another command is downloading %s; wait for it, or stop it."
                                .formatted(distro.name()));
            }
            WorkFolder.discard(folder(), ".old-");
            new WarmStore(cache).shrink();
        } catch (IOException e) {
            throw hostFailure("delete", e);
        }
    }

    private CommandException hostFailure(String verb, IOException e) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot %s the image in %s: %s.".formatted(verb, folder(), Reasons.of(e)),
                e);
    }
}
