package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.FolderWriter;
import io.queztl.base.files.Home;
import io.queztl.guests.registry.LayerProgress;
import io.queztl.guests.registry.Registry;
import io.queztl.guests.registry.RegistryLogin;
import io.queztl.guests.registry.RetryPolicy;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.linux.AccessRules;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The user's OCI images, stored as disks: a folder per manifest with the root file system, the
 * configuration and the layers, and a file per name that refers to one. Pulled images are in the
 * cache; those that were built, committed, loaded or tagged are in the data folder ({@link
 * ImageCatalog}).
 */
public final class ImageStore {
    private static final String FACTS = ImageFiles.FACTS;
    private static final String CONFIG = ImageFiles.CONFIG;

    /** The subfolder of a VM's folder that describes the image of its disk. */
    static final String OF_VM = "image";

    static final String DIGEST = "digest";

    private static final String INDEX = "index";

    /** An image with no more content gets a disk of its own in a moment. */
    private static final long SMALL_BYTES = 32 << 20;

    /** A minimal configuration. */
    private static final String PLAIN = "{\"os\":\"linux\",\"architecture\":\"amd64\"}";

    /**
     * A stored image.
     *
     * @param reference its name
     * @param digest of its manifest
     * @param disk its root file system: a raw image, or an overlay
     * @param config its configuration
     * @param account the account that its command runs as
     * @param bytes the total size of its files
     */
    public record Image(
            String reference,
            String digest,
            Path disk,
            ImageConfig config,
            Account account,
            long bytes) {
        /** Returns the configuration for reading its disk. */
        public DiskConfig diskConfig() {
            boolean overlay = DerivedDisk.is(disk);
            return new DiskConfig(
                    disk.toString(), RootDisk.formatOf(disk), true, "", false, overlay, false);
        }
    }

    /**
     * A name whose image is unusable. {@link #remove} accepts it.
     *
     * @param digest of its manifest; empty if unknown
     * @param reason a clause for an error message
     * @param cached whether it is in the cache, so that its next use pulls it again
     */
    public record Damaged(String reference, String digest, String reason, boolean cached) {
        /** An image of this name without files or a command, for lists. */
        public Image placeholder() {
            try {
                return new Image(
                        reference,
                        digest,
                        Path.of("/nonexistent"),
                        ImageConfig.parse(PLAIN.getBytes(StandardCharsets.UTF_8)),
                        new Account(0, 0, List.of(), "/"),
                        0);
            } catch (IOException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    private final ImageCatalog catalog;
    private final CacheFolder cache;
    private final Home home;
    private final RetryPolicy retryPolicy;
    private final Consumer<String> progress;
    private final @Nullable RegistryLogin login;

    /**
     * @param progress receives a line for each slow step
     */
    public ImageStore(CacheFolder cache, Home home, Consumer<String> progress) {
        this(cache, home, RetryPolicy.DEFAULT, progress);
    }

    /** Returns a copy that uses the given login; null selects the user's own. */
    public ImageStore as(@Nullable RegistryLogin other) {
        return new ImageStore(cache, home, retryPolicy, progress, other);
    }

    ImageStore(CacheFolder cache, Home home, RetryPolicy retryPolicy, Consumer<String> progress) {
        this(cache, home, retryPolicy, progress, null);
    }

    private ImageStore(
            CacheFolder cache,
            Home home,
            RetryPolicy retryPolicy,
            Consumer<String> progress,
            @Nullable RegistryLogin login) {
        this.login = login;
        this.retryPolicy = retryPolicy;
        this.cache = cache;
        this.home = home;
        this.progress = progress;
        catalog = new ImageCatalog(cache, home, progress);
    }

    /** Returns the named image, and pulls it if it is not stored. */
    public Image obtain(ImageReference reference) {
        return guarded(
                reference.toString(),
                () -> {
                    Image image = find(reference, true);
                    return image != null ? image : pull(reference);
                });
    }

    /** Returns the image of a guest, and pulls it as the guest's policy says. */
    public Image obtain(Guest.Image guest) {
        ImageReference reference = ImageReference.parse(guest.image());
        return switch (guest.pull()) {
            case ALWAYS -> pull(reference);
            case MISSING -> obtain(reference);
            case NEVER -> stored(reference);
        };
    }

    /** Returns the named image, which must be stored. */
    public Image stored(ImageReference reference) {
        return guarded(
                reference.toString(),
                () -> {
                    Image image = find(reference, false);
                    if (image == null) {
                        throw new IOException("it is not stored locally, and pulling is disabled");
                    }
                    return image;
                });
    }

    /** Pulls the current version of the named image. */
    public Image pull(ImageReference reference) {
        return changed(reference, () -> pullLocked(reference, progress, LayerProgress.NONE));
    }

    /** Pulls an image, and reports the progress of its layers instead of the steps. */
    public Image pull(ImageReference reference, LayerProgress listener) {
        return changed(reference, () -> pullLocked(reference, line -> {}, listener));
    }

    private interface Work<T> {
        T run() throws IOException;
    }

    private static <T> T guarded(String reference, Work<T> work) {
        try {
            return work.run();
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot use image %s: %s.".formatted(reference, Reasons.withFile(e)),
                    e);
        }
    }

    private Path folder() {
        return cache.folder("images");
    }

    /** The folder for the layers of unfinished pulls. */
    private Path layers() {
        return cache.folder("images/layers");
    }

    /**
     * @param pulls whether a damaged image of the cache counts as missing
     */
    private @Nullable Image find(ImageReference reference, boolean pulls) throws IOException {
        while (true) {
            ImageCatalog.Entry entry = catalog.find(reference.toString());
            try {
                return entry == null ? null : entry.image();
            } catch (IOException e) {
                if (entry == null || !entry.equals(catalog.find(reference.toString()))) {
                    continue; // it was replaced or deleted meanwhile
                }
                if (pulls && catalog.isCached(entry)) {
                    return null;
                }
                throw new IOException(
                        ("it is damaged (%s); pull or build it again, or delete it with 'queztl"
                                        + " image rm'")
                                .formatted(e.getMessage()),
                        e);
            }
        }
    }

    /** Copies an image's metadata into a VM's folder, so that the VM outlives the image. */
    public static void copyMetadata(Image image, Path folder) throws IOException {
        Path copy = copy(image.disk().resolveSibling("."), folder, FACTS, CONFIG);
        update(copy.resolve(DIGEST), image.digest().getBytes(StandardCharsets.UTF_8));
    }

    /** Copies the image metadata of another VM, whose disk this VM takes. */
    public static void copyMetadata(Path other, Path folder) throws IOException {
        copy(other.resolve(OF_VM), folder, FACTS, CONFIG, DIGEST);
    }

    private static Path copy(Path from, Path folder, String... files) throws IOException {
        Path copy = DurableFiles.createFolders(folder.resolve(OF_VM));
        for (String file : files) {
            update(copy.resolve(file), Files.readAllBytes(from.resolve(file)));
        }
        return copy;
    }

    private static void update(Path file, byte[] content) throws IOException {
        if (file.toFile().length() != content.length
                || !Files.isRegularFile(file)
                || !Arrays.equals(Files.readAllBytes(file), content)) {
            DurableFiles.write(file, content);
        }
    }

    /** Writes minimal image metadata for a VM whose disk does not come from an image. */
    public static void writeDefaultMetadata(Path folder) throws IOException {
        Path copy = DurableFiles.createFolders(folder.resolve(OF_VM));
        byte[] config = PLAIN.getBytes(StandardCharsets.UTF_8);
        DurableFiles.write(copy.resolve(CONFIG), config);
        ImageMaker.storeFacts(new Account(0, 0, List.of(), "/root"), 0, copy.resolve(FACTS));
        DurableFiles.write(copy.resolve(DIGEST), Digest.of(config));
    }

    /**
     * Reads the metadata that {@link #copyMetadata} copied.
     *
     * @return an image without a disk, which the VM has itself
     * @throws CommandException if the metadata is missing
     */
    public static Image readMetadata(ImageReference reference, Path folder) {
        return guarded(reference.toString(), () -> readCopy(reference.toString(), folder));
    }

    private static Image readCopy(String reference, Path folder) throws IOException {
        Path copy = folder.resolve(OF_VM);
        return ImageFiles.read(copy, reference, Files.readString(copy.resolve(DIGEST)), false);
    }

    /**
     * Describes any damage to the metadata that {@link #copyMetadata} copied; null if there is
     * none.
     */
    public static @Nullable String metadataDamage(Path folder) {
        try {
            readCopy("", folder);
            return null;
        } catch (IOException e) {
            return "the copy of its image is damaged: " + Reasons.withFile(e);
        }
    }

    /** All images by name, without the damaged ones. */
    public List<Image> list() {
        List<Image> images = new ArrayList<>();
        scan(images::add, (entry, reason) -> {});
        return images;
    }

    /** The names whose images are damaged. */
    public List<Damaged> damaged() {
        List<Damaged> all = new ArrayList<>();
        scan(
                image -> {},
                (entry, reason) -> {
                    ImageFolder.Name name = entry.name();
                    // Otherwise it was replaced or deleted meanwhile.
                    if (name.equals(entry.folder().name(name.reference()))) {
                        all.add(
                                new Damaged(
                                        name.reference(),
                                        name.digest(),
                                        reason,
                                        catalog.isCached(entry)));
                    }
                });
        return all;
    }

    private void scan(Consumer<Image> whole, BiConsumer<ImageCatalog.Entry, String> damaged) {
        for (ImageCatalog.Entry entry : guarded("list", catalog::entries)) {
            try {
                whole.accept(entry.image());
            } catch (IOException e) {
                damaged.accept(entry, Reasons.withFile(e));
            }
        }
    }

    /**
     * Tags an image, taking the name from any other image that has it.
     *
     * @throws CommandException if the image no longer exists
     */
    public void name(Image image, ImageReference reference) {
        changed(
                reference,
                () ->
                        catalog.addOwn(
                                reference.toString(),
                                image.digest(),
                                false,
                                work -> {
                                    throw new IOException("it has just been deleted");
                                }));
    }

    /**
     * Creates an image from the layers of a disk's base and one with its changes.
     *
     * @param document the configuration (OCI image specification) without {@code rootfs}; its
     *     history begins with the base's
     * @param reference its name; null for an image known only by its digest
     */
    public Image make(ChangedDisk result, byte[] document, @Nullable ImageReference reference) {
        return guarded(
                reference == null ? "<none>" : reference.toString(),
                () -> {
                    try (ImagePacker packer = packer()) {
                        ImageBlobs blobs = packer.derive(result, document);
                        ImageReference name =
                                reference == null
                                        ? ImageReference.parse("built@" + blobs.manifest().digest())
                                        : reference;
                        return add(name, blobs, work -> write(result.disk(), blobs, work));
                    }
                });
    }

    /**
     * Creates an image whose only layer is an uncompressed tar archive.
     *
     * @param configuration returns the document (OCI image specification) for the archive's digest
     * @param reference its name; null for an image known only by its id
     * @return its id, which is the digest of that document
     */
    public String importArchive(
            InputStream archive,
            Function<String, byte[]> configuration,
            @Nullable ImageReference reference) {
        return guarded(
                reference == null ? "<none>" : reference.toString(),
                () -> {
                    try (ImagePacker packer = packer();
                            Spool spool = packer.spool()) {
                        FileTree tree = new FileTree(spool);
                        ImageBlobs blobs = packer.receive(archive, tree, configuration);
                        String id = blobs.config().digest();
                        ImageReference name =
                                reference == null
                                        ? ImageReference.parse("loaded@" + id)
                                        : reference;
                        add(name, blobs, work -> ImageMaker.write(blobs, tree, work, progress));
                        return id;
                    }
                });
    }

    /** Creates an image from local layer files that come without a manifest. */
    public Image make(byte[] document, List<Path> layers, ImageReference name) {
        return make(document, layers, null, name);
    }

    /**
     * Creates an image from local layer files, such as those of an image archive.
     *
     * @param document the configuration (OCI image specification)
     * @param layers lowest first, each matching its digest in the configuration; they may be
     *     hard-linked, and must not change
     * @param manifest gives the image its digest, if it describes these files
     */
    public Image make(
            byte[] document,
            List<Path> layers,
            @Nullable ManifestChoice manifest,
            ImageReference name) {
        return guarded(
                name.toString(),
                () -> {
                    try (ImagePacker packer = packer()) {
                        ImageBlobs blobs = packer.adopt(document, layers, manifest);
                        return add(
                                name,
                                blobs,
                                work -> ImageMaker.unpack(blobs, layers, work, progress));
                    }
                });
    }

    private Image add(ImageReference name, ImageBlobs blobs, ImageFolder.Making making)
            throws IOException {
        return catalog.locked(
                () -> catalog.addOwn(name.toString(), blobs.manifest().digest(), true, making));
    }

    /** Returns a packer, which exports images. */
    public ImagePacker packer() throws IOException {
        return new ImagePacker(catalog, cache);
    }

    /** Returns the blobs of an image; null if it was stored without its layers, or any is lost. */
    public @Nullable ImageBlobs blobs(Image image) {
        return catalog.blobs(image.digest());
    }

    /** Returns the image that has a name; null if there is none, or it is damaged. */
    public @Nullable Image find(ImageReference reference) {
        ImageCatalog.Entry entry = catalog.find(reference.toString());
        try {
            return entry == null ? null : entry.image();
        } catch (IOException e) {
            return null;
        }
    }

    /** Lets a confined runner look up an image and read its files. */
    public void allowMetadata(AccessRules rules, ImageReference reference) {
        if (find(reference) instanceof Image image) {
            rules.allow(AccessRules.READ, image.disk().resolveSibling("."));
            catalog.allowNames(rules);
        }
    }

    /** Whether a name is that of a pulled image, which may be deleted with the cache. */
    public boolean isPulled(ImageReference reference) {
        ImageCatalog.Entry entry = catalog.find(reference.toString());
        return entry != null && catalog.isCached(entry);
    }

    /**
     * Stores an image of another node's store, unless one with this digest exists, and names it.
     *
     * @param files writes the files of the image's folder
     */
    public Image adopt(ImageReference name, String digest, boolean pulled, FolderWriter files) {
        if (!Digest.isOne(digest)) {
            throw CommandException.usage("invalid digest of image %s.".formatted(name));
        }
        return changed(
                name,
                () ->
                        pulled
                                ? catalog.addPulled(name.toString(), digest, false, files::write)
                                : catalog.addOwn(name.toString(), digest, false, files::write));
    }

    private void write(DiskConfig disk, ImageBlobs blobs, Path work) throws IOException {
        byte[] document = Files.readAllBytes(blobs.config().file());
        Account account;
        long bytes;
        try (DiskFolder files = DiskFolder.open(disk)) {
            account = Account.ofImage(ImageConfig.parse(document).user(), files::read);
            bytes = files.survey(null).bytes();
        }
        try (DiskImage source = DerivedDisk.open(disk)) {
            Path raw = work.resolve(ImageFiles.DISK);
            boolean enlarged = source.size() > ImageMaker.diskBytes(bytes);
            if (disk.format() == ImageFormat.RAW) {
                RootDisk.link(Path.of(disk.location()), raw);
            } else if (bytes > SMALL_BYTES) {
                DerivedDisk.write(
                        source, work.resolve(DerivedDisk.OVERLAY), work.resolve(DerivedDisk.BASE));
            } else if (enlarged) {
                unpack(blobs, work);
                return;
            } else {
                DiskCopy.toRaw(source, raw);
            }
        }
        Files.write(work.resolve(CONFIG), document);
        ImageMaker.storeFacts(account, bytes, work.resolve(FACTS));
        blobs.writeTo(work);
    }

    private void unpack(ImageBlobs blobs, Path work) throws IOException {
        ImageMaker.unpack(
                blobs,
                blobs.layers().stream().map(layer -> layer.blob().file()).toList(),
                work,
                progress);
    }

    /** Returns a disk of an image that a VM can have with this size. */
    public Path diskFor(Image image, long bytes) {
        return guarded(
                image.reference(),
                () ->
                        !DerivedDisk.is(image.disk()) || DerivedDisk.fits(image, bytes)
                                ? image.disk()
                                : rawDisk(image));
    }

    /**
     * Returns an image's files on a raw disk of the usual size, which the first call may have to
     * unpack.
     */
    public Path rawDisk(Image image) {
        Path raw = image.disk().resolveSibling(ImageFiles.DISK);
        return !DerivedDisk.is(image.disk()) || Files.exists(raw)
                ? raw
                : guarded(image.reference(), () -> catalog.locked(() -> addRawDisk(image, raw)));
    }

    private Path addRawDisk(Image image, Path raw) throws IOException {
        if (Files.exists(raw)) {
            return raw;
        }
        // The store's next change deletes what a killed process leaves.
        Path work =
                Files.createTempDirectory(raw.resolveSibling("..").normalize(), ImageFolder.NEW);
        try (DiskImage source = DerivedDisk.open(image.diskConfig())) {
            if (blobs(image) instanceof ImageBlobs blobs) {
                unpack(blobs, work);
            } else {
                DiskCopy.toRaw(source, work.resolve(ImageFiles.DISK));
            }
            DurableFiles.publish(work.resolve(ImageFiles.DISK), raw);
            DataMap.copy(work.resolve(ImageFiles.DISK), raw);
            return raw;
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    private <T> T changed(ImageReference reference, Work<T> change) {
        return guarded(reference.toString(), () -> catalog.locked(change::run));
    }

    /** Removes a name, and the disk if no other name has it; false if there is none. */
    public boolean remove(ImageReference reference) {
        return changed(
                reference,
                () -> {
                    boolean there = catalog.remove(reference.toString());
                    FileTrees.deleteQuietly(layers());
                    return there;
                });
    }

    /**
     * @param steps receives the slow steps; {@code progress} receives the reasons for retries
     */
    private Image pullLocked(
            ImageReference reference, Consumer<String> steps, LayerProgress listener)
            throws IOException {
        steps.accept("pulling " + reference);
        try {
            Image image =
                    Registry.read(
                            reference,
                            home,
                            login,
                            retryPolicy,
                            progress,
                            registry -> pullFrom(registry, reference, steps, listener));
            LayerDownloads.sweep(layers());
            return image;
        } catch (IOException e) {
            throw DiskSpace.isBlamed(e, folder())
                    ? new IOException(DiskSpace.full(folder(), 0), e)
                    : e;
        }
    }

    private Image pullFrom(
            Registry registry,
            ImageReference reference,
            Consumer<String> steps,
            LayerProgress listener)
            throws IOException {
        Image stored = reference.tag() == null ? null : find(reference);
        String tagged = stored == null ? null : registry.digestOf(reference.version());
        if (stored != null
                && tagged != null
                && blobs(stored) != null
                && isPulled(reference)
                && (tagged.equals(stored.digest()) || tagged.equals(indexOf(stored)))) {
            return stored;
        }
        ManifestChoice choice = ManifestChoice.of(registry, reference.version());
        return catalog.addPulled(
                reference.toString(),
                choice.digest(),
                true,
                work -> {
                    try (LayerDownloads downloads =
                            new LayerDownloads(registry, layers(), catalog.blobs(), listener)) {
                        new ImageMaker(registry, downloads, work, steps).make(choice);
                    }
                    if (!choice.top().equals(choice.digest())) {
                        Files.writeString(work.resolve(INDEX), choice.top());
                    }
                });
    }

    /** The digest of the index that an image was pulled from; empty if there was none. */
    private static String indexOf(Image image) throws IOException {
        Path file = image.disk().resolveSibling(INDEX);
        return Files.exists(file) ? Files.readString(file, StandardCharsets.ISO_8859_1) : "";
    }
}
