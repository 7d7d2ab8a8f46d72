package io.queztl.server.image;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.server.CommandException;
import io.queztl.server.ExitStatus;
import io.queztl.server.guest.CacheFolder;
import io.queztl.server.snapshot.WarmStore;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.function.Consumer;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * OCI images as disks, in the folder {@code images} of the user's cache: for each manifest a folder
 * named by its digest, with the root file system {@code disk.raw} and the configuration; for each
 * name a file that says which manifest it was when it was pulled. A folder is moved into place when
 * it is whole.
 */
public final class ImageStore {
    private static final String LOCK = "images";
    private static final String FACTS = "image.properties";
    private static final String CONFIG = "config.json";

    /** In the folder of a VM: the image that its disk was made of. */
    private static final String OF_VM = "image";

    private static final String DIGEST = "digest";

    /**
     * An image that has been pulled.
     *
     * @param reference its name
     * @param digest of its manifest
     * @param disk its root file system, a raw image
     * @param config what it runs
     * @param account as whom
     * @param bytes what its files have
     */
    public record Image(
            String reference,
            String digest,
            Path disk,
            ImageConfig config,
            Account account,
            long bytes) {}

    private final CacheFolder cache;
    private final Map<String, String> environment;
    private final Patience patience;
    private final Consumer<String> progress;
    private final @Nullable RegistryLogin login;

    /**
     * @param environment such as {@code System.getenv()}: proxies, credentials
     * @param progress told what takes long, a line each
     */
    public ImageStore(
            CacheFolder cache, Map<String, String> environment, Consumer<String> progress) {
        this(cache, environment, Patience.USUAL, progress);
    }

    /** The same with a login in place of the user's own; null for that. */
    public ImageStore as(@Nullable RegistryLogin other) {
        return new ImageStore(cache, environment, patience, progress, other);
    }

    ImageStore(
            CacheFolder cache,
            Map<String, String> environment,
            Patience patience,
            Consumer<String> progress) {
        this(cache, environment, patience, progress, null);
    }

    private ImageStore(
            CacheFolder cache,
            Map<String, String> environment,
            Patience patience,
            Consumer<String> progress,
            @Nullable RegistryLogin login) {
        this.login = login;
        this.patience = patience;
        this.cache = cache;
        this.environment = environment;
        this.progress = progress;
    }

    /** The image of that name, from the cache if it is there. */
    public Image obtain(ImageReference reference) {
        return guarded(
                reference.toString(),
                () -> {
                    Image image = cached(reference);
                    return image != null ? image : pull(reference);
                });
    }

    /** The image of that name, which must be in the cache. */
    public Image stored(ImageReference reference) {
        return guarded(
                reference.toString(),
                () -> {
                    Image image = cached(reference);
                    if (image == null) {
                        throw new IOException("it is not in the cache, and not to be pulled");
                    }
                    return image;
                });
    }

    /** The image of that name as the registry has it now. */
    public Image pull(ImageReference reference) {
        return changed(reference, () -> pullLocked(reference, progress, LayerProgress.NOBODY));
    }

    /** The same for who hears of its layers, and not of what is done with them. */
    public Image pull(ImageReference reference, LayerProgress told) {
        return changed(reference, () -> pullLocked(reference, line -> {}, told));
    }

    private interface Work<T> {
        T run() throws IOException;
    }

    private static <T> T guarded(String reference, Work<T> work) {
        try {
            return work.run();
        } catch (IOException e) {
            throw new CommandException(
                    ExitStatus.IMAGE,
                    "the image %s cannot be used: %s.".formatted(reference, reason(e)),
                    e);
        }
    }

    static String reason(IOException e) {
        if (e instanceof SSLException) {
            return "TLS with its registry fails: " + e.getMessage();
        }
        if (e instanceof FileSystemException f) {
            return f.getFile() + ": " + (f.getReason() == null ? "no access" : f.getReason());
        }
        return e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
    }

    private Path folder() {
        return cache.folder("images");
    }

    /** Layers of images that are not whole yet. */
    private Path layers() {
        return cache.folder("images/layers");
    }

    private Path names() {
        return cache.folder("images/names");
    }

    private Path nameFile(String reference) {
        String sum = Digest.of(reference.getBytes(StandardCharsets.UTF_8));
        return names().resolve(sum.substring("sha256:".length()) + ".properties");
    }

    private @Nullable Image cached(ImageReference reference) throws IOException {
        return read(nameFile(reference.toString()));
    }

    private @Nullable Image read(Path nameFile) throws IOException {
        Properties name = new Properties();
        try (InputStream in = Files.newInputStream(nameFile)) {
            name.load(in);
        } catch (NoSuchFileException e) {
            return null;
        }
        String digest = name.getProperty("manifest", "");
        return Digest.isOne(digest) ? image(name.getProperty("reference", ""), digest) : null;
    }

    private @Nullable Image image(String reference, String digest) throws IOException {
        return image(folder().resolve(digest.replace(':', '-')), reference, digest);
    }

    private static @Nullable Image image(Path home, String reference, String digest)
            throws IOException {
        Properties facts = new Properties();
        try (InputStream in = Files.newInputStream(home.resolve(FACTS))) {
            facts.load(in);
            List<Integer> groups = new ArrayList<>();
            for (String group : facts.getProperty("groups", "").split(",")) {
                if (!group.isEmpty()) {
                    groups.add(Integer.valueOf(group));
                }
            }
            if (!"1".equals(facts.getProperty("version"))) {
                return null;
            }
            return new Image(
                    reference,
                    digest,
                    home.resolve("disk.raw"),
                    ImageConfig.parse(Files.readAllBytes(home.resolve(CONFIG))),
                    new Account(
                            Integer.parseInt(facts.getProperty("user", "")),
                            Integer.parseInt(facts.getProperty("group", "")),
                            groups,
                            facts.getProperty("home", "/")),
                    Long.parseLong(facts.getProperty("bytes", "")));
        } catch (NoSuchFileException | NumberFormatException e) {
            return null;
        }
    }

    /** Has a VM's folder keep what an image says of itself, for when it is no longer here. */
    public static void keep(Image image, Path folder) throws IOException {
        Path copy = copy(image.disk().resolveSibling("."), folder, FACTS, CONFIG);
        Files.writeString(copy.resolve(DIGEST), image.digest());
    }

    /** The same for a VM that gets the disk of another one. */
    public static void keep(Path other, Path folder) throws IOException {
        Path _ = copy(other.resolve(OF_VM), folder, FACTS, CONFIG, DIGEST);
    }

    private static Path copy(Path from, Path folder, String... files) throws IOException {
        Path copy = Files.createDirectories(folder.resolve(OF_VM));
        for (String file : files) {
            Files.copy(from.resolve(file), copy.resolve(file), StandardCopyOption.REPLACE_EXISTING);
        }
        return copy;
    }

    /** The same for a VM whose disk is of no image. */
    public static void keepPlain(Path folder) throws IOException {
        Path copy = Files.createDirectories(folder.resolve(OF_VM));
        byte[] config =
                "{\"os\":\"linux\",\"architecture\":\"amd64\"}".getBytes(StandardCharsets.UTF_8);
        Files.write(copy.resolve(CONFIG), config);
        ImageMaker.storeFacts(new Account(0, 0, List.of(), "/root"), 0, copy.resolve(FACTS));
        Files.writeString(copy.resolve(DIGEST), Digest.of(config));
    }

    /**
     * What {@link #keep} has kept.
     *
     * @return an image without a disk: the VM has that
     * @throws CommandException if there is none
     */
    public static Image kept(ImageReference reference, Path folder) {
        return guarded(
                reference.toString(),
                () -> {
                    Path copy = folder.resolve(OF_VM);
                    Image image =
                            image(
                                    copy,
                                    reference.toString(),
                                    Files.readString(copy.resolve(DIGEST)));
                    if (image == null) {
                        throw new IOException("%s is damaged".formatted(copy));
                    }
                    return image;
                });
    }

    /** All images by name. */
    public List<Image> list() {
        return guarded(
                "list",
                () -> {
                    List<Image> images = new ArrayList<>();
                    try (var files = Files.list(names())) {
                        for (Path file : files.toList()) {
                            Image image = read(file);
                            if (image != null) {
                                images.add(image);
                            }
                        }
                    }
                    images.sort(Comparator.comparing(Image::reference));
                    return images;
                });
    }

    /**
     * Gives an image of the cache another name, which another image loses if it has it.
     *
     * @throws CommandException if it is no longer there
     */
    public void name(Image image, ImageReference reference) {
        boolean _ =
                changed(
                        reference,
                        () -> {
                            if (image("", image.digest()) == null) {
                                throw new IOException("it has just been deleted");
                            }
                            storeName(reference, image.digest());
                            sweep();
                            return true;
                        });
    }

    /**
     * Makes an image of a disk that no VM has now, unless there is one of this configuration.
     *
     * @param disk an ext4 file system, which is copied; a raw one never changes again, and may get
     *     another name instead
     * @param document the configuration (OCI image specification)
     * @param reference its name; null for one that only its digest tells
     */
    public Image make(DiskConfig disk, byte[] document, @Nullable ImageReference reference) {
        String manifest =
                "{\"schemaVersion\":2,\"config\":{\"digest\":\"%s\"},\"layers\":[]}"
                        .formatted(Digest.of(document));
        String digest = Digest.of(manifest.getBytes(StandardCharsets.UTF_8));
        ImageReference name =
                reference == null ? ImageReference.parse("built@" + digest) : reference;
        return changed(name, () -> placed(name, digest, work -> write(disk, document, work)));
    }

    /**
     * Makes an image of layers that are here, as archives of images have them.
     *
     * @param document the configuration (OCI image specification)
     * @param layers the lowest first, each with the digest that the configuration has for it
     */
    public Image make(byte[] document, List<Path> layers, ImageReference name) {
        String manifest =
                "{\"schemaVersion\":2,\"config\":{\"digest\":\"%s\"}}"
                        .formatted(Digest.of(document));
        String digest = Digest.of(manifest.getBytes(StandardCharsets.UTF_8));
        return changed(
                name,
                () -> {
                    ImageConfig config = ImageConfig.parse(document);
                    if (config.layers().size() != layers.size()) {
                        throw new IOException("its configuration has other layers");
                    }
                    return placed(
                            name,
                            digest,
                            work -> {
                                try (Spool spool = Spool.in(work, DiskSpace.in(folder()))) {
                                    FileTree tree = new FileTree(spool);
                                    for (int i = 0; i < layers.size(); i++) {
                                        LayerFile.apply(
                                                layers.get(i), config.layers().get(i), tree);
                                    }
                                    ImageMaker.finish(tree, config, document, work, progress);
                                }
                            });
                });
    }

    /** Makes the files of an image in an empty folder. */
    private interface Making {
        void make(Path work) throws IOException;
    }

    /**
     * Gives an image a name, and makes it before if it is not there. Nobody else may change the
     * store meanwhile.
     *
     * @param digest of its manifest
     */
    private Image placed(ImageReference name, String digest, Making making) throws IOException {
        if (image(name.toString(), digest) == null) {
            Path work = Files.createTempDirectory(folder(), ".new-");
            try {
                making.make(work);
                Path home = folder().resolve(digest.replace(':', '-'));
                CacheFolder.delete(home);
                Files.move(work, home, StandardCopyOption.ATOMIC_MOVE);
            } finally {
                CacheFolder.delete(work);
            }
        }
        storeName(name, digest);
        sweep();
        Image image = image(name.toString(), digest);
        if (image == null) {
            throw new IOException("it is gone from the cache already");
        }
        return image;
    }

    private static void write(DiskConfig disk, byte[] document, Path work) throws IOException {
        Account account = Account.find(ImageConfig.parse(document).user(), disk);
        long bytes;
        try (DiskFolder files = DiskFolder.open(disk)) {
            bytes = files.size("/");
        }
        Path raw = work.resolve("disk.raw");
        if (disk.format() == ImageFormat.RAW) {
            RootDisk.link(Path.of(disk.location()), raw);
        } else {
            copy(disk, raw);
        }
        Files.write(work.resolve(CONFIG), document);
        ImageMaker.storeFacts(account, bytes, work.resolve(FACTS));
    }

    private static void copy(DiskConfig disk, Path raw) throws IOException {
        ImageOptions options = new ImageOptions(true, disk.overlay());
        try (DiskImage from = Images.open(disk.location(), disk.format(), options)) {
            Images.createRaw(raw, from.size());
            try (DiskImage to = Images.open(raw, ImageFormat.RAW, ImageOptions.WRITABLE)) {
                DiskCopy.copy(from, to, percent -> {});
                to.flush();
            }
        }
    }

    private <T> T changed(ImageReference reference, Work<T> change) {
        return guarded(reference.toString(), () -> cache.locked(LOCK, change::run));
    }

    private void storeName(ImageReference reference, String digest) throws IOException {
        Properties name = new Properties();
        name.setProperty("reference", reference.toString());
        name.setProperty("manifest", digest);
        store(name, nameFile(reference.toString()));
    }

    /** Removes a name, and the disk if no other name has it; false if there is none. */
    public boolean remove(ImageReference reference) {
        return guarded(
                reference.toString(),
                () ->
                        cache.locked(
                                LOCK,
                                () -> {
                                    boolean there =
                                            Files.deleteIfExists(nameFile(reference.toString()));
                                    sweep();
                                    CacheFolder.delete(layers());
                                    return there;
                                }));
    }

    /** Deletes what no name leads to, and what pulls that were killed have left. */
    private void sweep() throws IOException {
        List<String> used = list().stream().map(image -> image.digest().replace(':', '-')).toList();
        try (var files = Files.list(folder())) {
            for (Path file : files.toList()) {
                String name = file.getFileName().toString();
                boolean disk = name.matches("sha(256|512)-.*") && !used.contains(name);
                if (disk || name.startsWith(".new-")) {
                    CacheFolder.delete(file);
                }
            }
        }
        // Guests that have begun with a disk that is gone have a link to it.
        new WarmStore(cache).shrink();
    }

    /**
     * @param steps told what takes long; {@code progress} hears why something is tried again
     */
    private Image pullLocked(ImageReference reference, Consumer<String> steps, LayerProgress told)
            throws IOException {
        steps.accept("pulling " + reference);
        try (Registry registry = new Registry(reference, environment, login, patience, progress)) {
            ManifestChoice choice = ManifestChoice.of(registry, reference.version());
            Image image =
                    placed(
                            reference,
                            choice.digest(),
                            work -> {
                                try (LayerDownloads downloads =
                                        new LayerDownloads(registry, layers(), told)) {
                                    new ImageMaker(registry, downloads, work, steps, told)
                                            .make(choice.manifest());
                                }
                            });
            LayerDownloads.sweep(layers());
            return image;
        } catch (IOException e) {
            throw DiskSpace.isBlamed(e, folder())
                    ? new IOException(DiskSpace.full(folder(), 0), e)
                    : e;
        }
    }

    static void store(Properties properties, Path target) throws IOException {
        Path part = Files.createTempFile(target.getParent(), ".part", "");
        try (OutputStream out = Files.newOutputStream(part)) {
            properties.store(out, null);
        }
        Files.move(part, target, StandardCopyOption.ATOMIC_MOVE);
    }
}
