package io.queztl.guests.debian;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.guests.stock.Bundles;
import io.queztl.guests.stock.StockInitramfs;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.linux.SparseCopy;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Properties;
import java.util.UUID;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Debian 12 as a disk image, in the cache folder {@code debian-12}. {@code image.properties} is
 * written last and marks the image as complete.
 *
 * @param disk a raw image
 * @param release the guest's {@code uname -r}
 * @param bytes the total size of its files
 */
public record DebianImage(Path disk, String release, long bytes) {
    /** Its name for {@code queztl run}; every other name refers to an OCI image. */
    public static final String NAME = "debian";

    /** The name of its folder in the cache and in bundles. */
    public static final String FOLDER = "debian-12";

    private static final String PROPERTIES = "image.properties";

    /** The version of the recipe; an image of another version is rebuilt. */
    private static final String VERSION = "4";

    private static final long MAX_CONTENT_BYTES = 4L << 30;

    /** The image in the cache or else in a bundle, or null if there is none. */
    public static @Nullable DebianImage cached(CacheFolder cache) {
        return read(folder(cache));
    }

    /** The cache comes first, so that a rebuilt image is used. */
    private static Path folder(CacheFolder cache) {
        Path own = cache.folder(FOLDER);
        Path bundled =
                read(own) != null
                        ? null
                        : Bundles.find(cache.home(), FOLDER, folder -> read(folder) != null);
        return bundled != null ? bundled : own;
    }

    /** Obtains the image, and copies it into an empty folder, with holes for its zeros. */
    public static void export(CacheFolder cache, Path target, Consumer<String> progress)
            throws IOException {
        Path disk = obtain(cache, progress).disk;
        SparseCopy.copyFile(disk, target.resolve("disk.raw"));
        Files.copy(disk.resolveSibling(PROPERTIES), target.resolve(PROPERTIES));
    }

    /**
     * Returns the cached image, or builds it.
     *
     * @param progress receives a line for each slow step
     * @throws CommandException if it cannot be built
     */
    public static DebianImage obtain(CacheFolder cache, Consumer<String> progress) {
        DebianImage image = cached(cache);
        return image != null ? image : locked(cache, progress, false);
    }

    /** Builds the image from the current packages. */
    public static DebianImage build(CacheFolder cache, Consumer<String> progress) {
        return locked(cache, progress, true);
    }

    /** Removes the image from the cache; returns false if it is not cached. */
    public static boolean remove(CacheFolder cache) {
        boolean there = read(cache.folder(FOLDER)) != null;
        FileTrees.deleteQuietly(cache.folder(FOLDER));
        return there;
    }

    private static DebianImage locked(
            CacheFolder cache, Consumer<String> progress, boolean always) {
        try {
            return cache.locked(
                    FOLDER,
                    progress,
                    () -> {
                        DebianImage meanwhile = always ? null : cached(cache);
                        return meanwhile != null ? meanwhile : make(cache, progress);
                    });
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE, "cannot build Debian: %s.".formatted(Reasons.of(e)), e);
        }
    }

    private static @Nullable DebianImage read(Path folder) {
        Properties facts = facts(folder);
        boolean whole =
                VERSION.equals(facts.getProperty("version"))
                        && facts.getProperty("bytes", "").matches("[0-9]{1,18}")
                        && Files.isRegularFile(folder.resolve("disk.raw"))
                        && folder.resolve("disk.raw").toFile().length() > 0;
        return whole
                ? new DebianImage(
                        folder.resolve("disk.raw"),
                        facts.getProperty("release", ""),
                        Long.parseLong(facts.getProperty("bytes")))
                : null;
    }

    private static Properties facts(Path folder) {
        Properties facts = new Properties();
        try (InputStream in = Files.newInputStream(folder.resolve(PROPERTIES))) {
            facts.load(in);
        } catch (IOException | IllegalArgumentException e) {
            facts.clear();
        }
        return facts;
    }

    private static DebianImage make(CacheFolder cache, Consumer<String> progress)
            throws IOException {
        Path folder = cache.folder(FOLDER);
        Path work = WorkFolder.make(cache.folder(""), ".debian-");
        progress.accept("building Debian 12, once; this takes a few minutes");
        try (Spool spool = Spool.in(work, MAX_CONTENT_BYTES)) {
            FileTree tree = new FileTree(spool);
            DebianSources sources = DebianSources.ofHost(cache.home());
            new Bootstrap(work, cache.home(), sources, progress).into(tree);
            long now = System.currentTimeMillis() / 1000;
            UUID uuid = UUID.randomUUID();
            DebianTree.adapt(tree, sources, uuid, now, StockInitramfs.agent());
            FileNode kernel = tree.find("vmlinuz", false);
            String target = kernel == null ? "" : kernel.target();
            long bytes = spool.length();
            progress.accept(
                    "writing its file system, %s"
                            .formatted(
                                    String.format(
                                            Locale.ROOT, "%.0f MiB", bytes / (double) (1 << 20))));
            DebianDisk.write(tree, work.resolve("disk.raw"), uuid, now);
            Properties facts = new Properties();
            facts.setProperty("version", VERSION);
            facts.setProperty("release", target.replaceFirst("^.*vmlinuz-", ""));
            facts.setProperty("bytes", "" + bytes);
            try (OutputStream out = Files.newOutputStream(work.resolve(PROPERTIES))) {
                facts.store(out, null);
            }
            FileTrees.deleteQuietly(folder);
            DurableFiles.publishOver(work, folder);
        } finally {
            FileTrees.deleteQuietly(work);
        }
        DebianImage image = read(folder);
        if (image == null) {
            throw new IOException("the image disappeared from the cache");
        }
        return image;
    }
}
