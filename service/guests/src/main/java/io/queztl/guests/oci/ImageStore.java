package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FolderWriter;
import io.queztl.base.files.Home;
import io.queztl.guests.registry.LayerProgress;
import io.queztl.guests.registry.Registry;
import io.queztl.guests.registry.RegistryLogin;
import io.queztl.guests.registry.RetryPolicy;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.LayeredImage;
import io.queztl.images.ext4.Ext4Growth;
import io.queztl.linux.AccessRules;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The user's OCI images: a folder per manifest with the configuration, links to the unpacked layers
 * and a disk that refers to those, and a file per name that refers to one. Pulled images are in the
 * cache; those that were built, committed, loaded or tagged are in the data folder ({@link
 * ImageCatalog}).
 */
public final class ImageStore {
    /** How the names begin that groups give and remove. An image does not depend on one. */
    public static final String OF_GROUPS = "localhost/queztl-group/";

    private static final String FACTS = ImageFiles.FACTS;
    private static final String CONFIG = ImageFiles.CONFIG;

    /** The subfolder of a VM's folder that describes the image of its disk. */
    static final String OF_VM = "image";

    static final String DIGEST = "digest";

    /** A minimal configuration. */
    private static final String PLAIN = "{\"os\":\"linux\",\"architecture\":\"amd64\"}";

    /**
     * A stored image.
     *
     * @param reference its name
     * @param digest of its manifest
     * @param disk its root file system: a layered disk, or for version 1 a raw image or an overlay
     * @param config its configuration
     * @param account the account that its command runs as
     * @param bytes the total size of the files in its layers
     * @param platform such as {@code linux/amd64}
     * @param built whether it was built or committed here
     */
    public record Image(
            String reference,
            String digest,
            Path disk,
            ImageConfig config,
            Account account,
            long bytes,
            String platform,
            boolean built) {
        /** Describes an image for linux/amd64 that is not in the store. */
        public Image(
                String reference,
                String digest,
                Path disk,
                ImageConfig config,
                Account account,
                long bytes) {
            this(reference, digest, disk, config, account, bytes, ImageConfig.PLATFORM, false);
        }

        /** Returns the configuration for reading its disk. */
        public DiskConfig diskConfig() {
            return RootDisk.config(disk);
        }

        /** Reads its configuration, byte for byte. */
        public byte[] document() throws IOException {
            return Files.readAllBytes(disk.resolveSibling(CONFIG));
        }

        /**
         * Returns this image.
         *
         * @throws CommandException if it is for another platform
         */
        public Image runnable() {
            return guarded(
                    reference,
                    () -> {
                        ImageConfig.requirePlatform(platform, ImageConfig.PLATFORM);
                        return this;
                    });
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
        Image image =
                switch (guest.pull()) {
                    case ALWAYS -> pull(reference);
                    case MISSING -> obtain(reference);
                    case NEVER -> stored(reference);
                };
        return image.runnable();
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
        return pull(reference, ImageConfig.PLATFORM, progress, LayerProgress.NONE);
    }

    /** Pulls an image, and reports the progress of its layers instead of the steps. */
    public Image pull(ImageReference reference, LayerProgress listener) {
        return pull(reference, ImageConfig.PLATFORM, listener);
    }

    /**
     * Pulls the image of a platform. Unless that is linux/amd64, it is named by its digest.
     *
     * @param platform {@code OS/ARCHITECTURE[/VARIANT]}
     */
    public Image pull(ImageReference reference, String platform, LayerProgress listener) {
        return pull(reference, platform, _ -> {}, listener);
    }

    private Image pull(
            ImageReference reference,
            String platform,
            Consumer<String> steps,
            LayerProgress listener) {
        return guarded(reference, () -> pulls().image(this, reference, platform, steps, listener));
    }

    ImagePull pulls() {
        return new ImagePull(cache, home, login, retryPolicy, progress);
    }

    /** Reads from the repository of an image, with this store's login. */
    public <T> T read(ImageReference image, Registry.Reading<T> reading) throws IOException {
        return pulls().read(image, reading);
    }

    void report(String line) {
        progress.accept(line);
    }

    interface Work<T> {
        T run() throws IOException;
    }

    static <T> T guarded(@Nullable ImageReference name, Work<T> work) {
        return guarded(name == null ? "<none>" : name.toString(), work);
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
        if (!ImageFiles.has(file, content)) {
            DurableFiles.write(file, content);
        }
    }

    /** Writes minimal image metadata for a VM whose disk does not come from an image. */
    public static void writeDefaultMetadata(Path folder) throws IOException {
        Path copy = DurableFiles.createFolders(folder.resolve(OF_VM));
        byte[] config = PLAIN.getBytes(StandardCharsets.UTF_8);
        DurableFiles.write(copy.resolve(CONFIG), config);
        ImageFiles.storeFacts(new Account(0, 0, List.of(), "/root"), 0, false, copy);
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
     * Creates an image from the layers of a container's image and one with its changes.
     *
     * @param disk of the container, which no VM is using
     * @param base the image that it began as; null if that has been deleted
     * @param document the configuration (OCI image specification) without {@code rootfs}; its
     *     history begins with the base's
     * @param reference its name; null for an image known only by its digest
     */
    public Image commit(
            DiskConfig disk,
            @Nullable Image base,
            byte[] document,
            @Nullable ImageReference reference) {
        return make(reference, maker -> maker.commit(disk, base, document));
    }

    private interface Making {
        ImageMaker.Source source(ImageMaker maker) throws IOException;
    }

    private Image make(@Nullable ImageReference name, Making making) {
        return guarded(
                name,
                () -> {
                    try (ImageWork work = work()) {
                        ImageMaker maker = new ImageMaker(work);
                        return maker.add(making.source(maker), name);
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
                reference,
                () -> {
                    try (ImageWork work = work()) {
                        Layer layer = work.add(archive, "");
                        byte[] config = configuration.apply(layer.diffId());
                        new ImageMaker(work)
                                .add(
                                        ImageMaker.Source.of(config, List.of(layer), false),
                                        reference);
                        return Digest.of(config);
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
        return make(name, maker -> maker.load(document, layers, manifest));
    }

    /** Returns a new folder for work with layers. */
    public ImageWork work() throws IOException {
        return new ImageWork(this, catalog, cache);
    }

    /** Returns the layers of an image; null if it was stored without them, or any is lost. */
    public @Nullable List<Layer> layers(Image image) {
        return catalog.layers(image.digest()) instanceof LayerList list ? list.layers() : null;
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
        ImageFolder.Making making =
                folder -> {
                    files.write(folder);
                    ImageFiles.adoptLayers(folder);
                };
        return changed(
                name,
                () ->
                        pulled
                                ? catalog.addPulled(name.toString(), digest, false, making)
                                : catalog.addOwn(name.toString(), digest, false, making));
    }

    /** Returns a disk of an image that a container can have with this size. */
    public Path diskFor(Image image, long bytes) {
        return guarded(
                image.runnable().reference(),
                () -> fits(image, bytes) ? image.disk() : plainDisk(image));
    }

    /**
     * An overlay of version 1 has the file system of the VM that it came from, which cannot shrink.
     */
    private static boolean fits(Image image, long bytes) throws IOException {
        if (!image.diskConfig().overlay()) {
            return true;
        }
        try (DiskImage disk = RootDisk.open(image.disk())) {
            return Math.abs(disk.size() - bytes) <= bytes / 16
                    || disk.size() < bytes && Ext4Growth.isUnmounted(disk);
        }
    }

    /**
     * Returns an image's files on a disk of the usual size that is no overlay. For an overlay of
     * version 1, the first call makes that from the layers.
     */
    public Path plainDisk(Image image) {
        Path disk = image.disk().resolveSibling(ImageDisk.NAME);
        if (!image.diskConfig().overlay()) {
            return image.disk();
        }
        return guarded(
                image.reference(),
                () -> {
                    if (Files.exists(disk)) {
                        return disk;
                    }
                    try (ImageWork work = work()) {
                        Path made =
                                new ImageMaker(work)
                                        .disk(work.layers(image), image.config().volumes(), null)
                                        .resolve(ImageDisk.NAME);
                        return catalog.locked(() -> addDisk(made, disk));
                    }
                });
    }

    private static Path addDisk(Path made, Path disk) throws IOException {
        if (!Files.exists(disk)) {
            for (String id : LayeredImage.parts(made)) {
                ImageFiles.share(
                        LayeredImage.part(made, id), LayeredImage.part(disk, id), List.of());
            }
            DurableFiles.syncFolder(disk.resolveSibling("."));
            ImageFiles.share(made, disk, List.of());
        }
        return disk;
    }

    private <T> T changed(ImageReference reference, Work<T> change) {
        return guarded(reference.toString(), () -> catalog.locked(change::run));
    }

    /** Removes a name, and the image if no other name has it; false if there is none. */
    public boolean remove(ImageReference reference) {
        return changed(reference, () -> catalog.remove(reference.toString()));
    }
}
