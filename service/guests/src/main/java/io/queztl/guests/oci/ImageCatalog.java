package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.guests.oci.ImageFolder.Name;
import io.queztl.linux.AccessRules;
import io.queztl.linux.Reasons;
import io.queztl.store.snapshot.WarmStore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Locates images: pulled ones in the cache, all others in the data folder, whose names take
 * precedence. Each change writes the new state before it removes the old one, so a crash leaves an
 * image in one place or in both.
 *
 * <p>Every image has a name. One that was made without, or has lost its last name to another image,
 * has the {@linkplain #unnamed placeholder} until it gets one or is removed.
 *
 * <p>Lock order: the cache's lock ({@link #locked}), then that of the data folder.
 */
final class ImageCatalog {
    private static final String IMAGES = "images";

    private static final String UNNAMED = "docker.io/library/built@";

    private final CacheFolder cache;
    private final ImageFolder pulled;
    private final ImageFolder own;
    private final Consumer<String> progress;

    /** A name and the folder that has it. */
    record Entry(ImageFolder folder, Name name) {
        /** As {@link ImageFolder#image}. */
        ImageStore.Image image() throws IOException {
            return folder.image(name);
        }
    }

    ImageCatalog(CacheFolder cache, Home home, Consumer<String> progress) {
        this.cache = cache;
        this.progress = progress;
        pulled = new ImageFolder(cache.root().resolve(IMAGES));
        // A store in a cache folder that the caller chose stays within that folder.
        boolean users =
                home.environment().containsKey("XDG_DATA_HOME")
                        || cache.root().equals(CacheFolder.of(home).root());
        Path data = users ? DataFolder.of(home) : cache.root().resolve("data");
        Path folder = data.resolve(IMAGES);
        // XDG_DATA_HOME and XDG_CACHE_HOME may be one folder.
        own = new ImageFolder(isSame(data, cache.root()) ? folder.resolve("own") : folder);
    }

    private static boolean isSame(Path one, Path other) {
        try {
            return Files.isSameFile(one, other);
        } catch (IOException e) {
            return one.normalize().equals(other.normalize());
        }
    }

    // ---- reading

    /** Lets a confined runner {@link #find} names. */
    void allowNames(AccessRules rules) {
        rules.allow(AccessRules.READ, own.root(), "names")
                .allow(AccessRules.READ, pulled.root(), "names");
    }

    /** Returns the name of an image that has no other. */
    static String unnamed(String digest) {
        return UNNAMED + digest;
    }

    /** The entry of a name, or null. */
    @Nullable Entry find(String reference) {
        Entry entry = lookUp(reference);
        if (entry != null && !entry.name.sorted()) {
            migrateOrWarn();
            return lookUp(reference);
        }
        return entry;
    }

    private @Nullable Entry lookUp(String reference) {
        // The data folder twice: a name that moves there meanwhile has left the cache.
        for (ImageFolder folder : List.of(own, pulled, own)) {
            Name name = folder.name(reference);
            if (name != null) {
                return new Entry(folder, name);
            }
        }
        // A VM may still know an image by the placeholder that it had.
        String digest = reference.startsWith(UNNAMED) ? reference.substring(UNNAMED.length()) : "";
        for (ImageFolder folder :
                Digest.isOne(digest) ? List.of(own, pulled) : List.<ImageFolder>of()) {
            if (Files.isDirectory(folder.home(digest))) {
                return new Entry(folder, new Name(reference, digest, true));
            }
        }
        return null;
    }

    /** Whether a damaged entry is simply pulled again. */
    boolean isCached(Entry entry) {
        return entry.folder.equals(pulled);
    }

    /** All entries by name. */
    List<Entry> entries() throws IOException {
        if (!unsorted().isEmpty()) {
            migrateOrWarn();
        }
        SortedMap<String, Entry> all = new TreeMap<>();
        for (ImageFolder folder : List.of(pulled, own)) {
            for (Name name : folder.names()) {
                all.put(name.reference(), new Entry(folder, name));
            }
        }
        return List.copyOf(all.values());
    }

    /** Returns the layers of an image; null if neither folder has all of them. */
    @Nullable LayerList layers(String digest) {
        LayerList layers = own.layers(digest);
        return layers != null ? layers : pulled.layers(digest);
    }

    /** Whether an image is stored with its layers, and is not damaged. */
    boolean isWhole(String digest) {
        return Stream.of(own, pulled)
                .anyMatch(each -> each.has(digest) && each.layers(digest) != null);
    }

    /** Returns the folders that may have the files of layers, those in the cache first. */
    List<Path> places() throws IOException {
        List<Path> all = new ArrayList<>(pulled.homes());
        all.add(pulled.root().resolve("steps"));
        all.addAll(own.homes());
        return all;
    }

    /** Returns the lists of all images that have one. Their files are not checked. */
    List<LayerList> layerLists() throws IOException {
        return places().stream().map(LayerList::read).filter(Objects::nonNull).toList();
    }

    /** Returns how the stored images describe a layer. */
    List<Layer> knownLayers(String diffId) throws IOException {
        return layerLists().stream()
                .flatMap(each -> each.layers().stream())
                .filter(layer -> layer.diffId().equals(diffId))
                .distinct()
                .toList();
    }

    // ---- changing: only inside of locked

    /** Runs {@code work} while no other thread or process changes images. */
    <T> T locked(CacheFolder.Work<T> work) throws IOException {
        return cache.locked(
                IMAGES,
                () -> {
                    migrate();
                    return work.run();
                });
    }

    /** Users of several caches may share one data folder. */
    private LockFile lockOwn() throws IOException {
        return LockFile.exclusive(DataFolder.createPrivate(own.root()).resolve(".lock"));
    }

    /** Names a pulled image, and creates it unless it is already stored. */
    ImageStore.Image addPulled(
            String reference, String digest, boolean withLayers, ImageFolder.Making making)
            throws IOException {
        copy(own, pulled, digest);
        pulled.place(digest, withLayers, making);
        if (own.name(reference) != null) {
            try (LockFile _ = lockOwn()) {
                keepFormer(own, reference, digest);
            }
        }
        keepFormer(pulled, reference, digest);
        setName(pulled, reference, digest);
        removeOwn(reference);
        sweepCache();
        return pulled.image(new Name(reference, digest, true));
    }

    /**
     * Names an image that cannot be pulled under this name, and creates it unless it is already
     * stored.
     */
    ImageStore.Image addOwn(
            String reference, String digest, boolean withLayers, ImageFolder.Making making)
            throws IOException {
        try (LockFile _ = lockOwn()) {
            copy(pulled, own, digest);
            own.place(digest, withLayers, making);
            keepFormer(own, reference, digest);
            keepFormer(pulled, reference, digest);
            setName(own, reference, digest);
            own.sweep();
        }
        pulled.removeName(reference);
        pulled.removeName(unnamed(digest));
        sweepCache();
        return own.image(new Name(reference, digest, true));
    }

    /** Gives the placeholder to an image that is about to lose its last name to another. */
    private void keepFormer(ImageFolder folder, String reference, String digest)
            throws IOException {
        Name former = folder.name(reference);
        if (former == null
                || former.isDamaged()
                || former.digest().equals(digest)
                || !folder.has(former.digest())) {
            return;
        }
        for (ImageFolder each : List.of(own, pulled)) {
            for (Name other : each.names()) {
                if (other.digest().equals(former.digest())
                        && !other.reference().equals(reference)
                        && !other.reference().startsWith(ImageStore.OF_GROUPS)
                        && each.has(other.digest())) {
                    return;
                }
            }
        }
        folder.setName(unnamed(former.digest()), former.digest());
    }

    private static void setName(ImageFolder folder, String reference, String digest)
            throws IOException {
        String placeholder = unnamed(digest);
        if (!reference.equals(placeholder)) {
            folder.setName(reference, digest);
            if (!reference.startsWith(ImageStore.OF_GROUPS)) {
                folder.removeName(placeholder);
            }
        } else if (folder.names().stream().noneMatch(each -> each.digest().equals(digest))) {
            folder.setName(placeholder, digest);
        }
    }

    /** Removes a name, and its image if no other name has it; false if there is none. */
    boolean remove(String reference) throws IOException {
        // The hidden name first: a crash must not bring an older image back under this name.
        boolean cached = pulled.removeName(reference);
        boolean kept = removeOwn(reference);
        sweepCache();
        return cached || kept;
    }

    private boolean removeOwn(String reference) throws IOException {
        if (own.name(reference) == null) {
            return false;
        }
        try (LockFile _ = lockOwn()) {
            boolean removed = own.removeName(reference);
            own.sweep();
            return removed;
        }
    }

    private void sweepCache() throws IOException {
        pulled.sweep();
        // Cached boot snapshots may hold hard links to a deleted disk.
        new WarmStore(cache).shrink();
    }

    /** Gives one folder what the other has of an image. */
    private static void copy(ImageFolder from, ImageFolder to, String digest) throws IOException {
        if (from.has(digest)) {
            to.place(
                    digest,
                    from.layers(digest) != null,
                    work -> ImageFiles.copy(from.home(digest), work));
        }
    }

    // ---- stores of versions that kept all images in the cache

    private List<Name> unsorted() throws IOException {
        return pulled.names().stream().filter(name -> !name.sorted()).toList();
    }

    private void migrateOrWarn() {
        try {
            locked(() -> true);
        } catch (IOException e) {
            warn("the images", e);
        }
    }

    /** An image that cannot be moved now stays usable in the cache, and is retried later. */
    private void migrate() throws IOException {
        List<Name> names = unsorted();
        for (Name name : names) {
            try {
                migrate(name);
            } catch (IOException e) {
                warn(name.reference(), e);
            }
        }
        if (!names.isEmpty()) {
            pulled.sweep();
        }
    }

    private void warn(String what, IOException e) {
        progress.accept(
                "cannot move %s from the cache to %s (%s); do not delete the cache yet"
                        .formatted(what, own.root(), Reasons.withFile(e)));
    }

    /**
     * An old name does not record whether it was pulled or set by 'tag', so each moves to the data
     * folder. One that may have been pulled also stays in the cache, if that takes no extra space.
     */
    private void migrate(Name name) throws IOException {
        String digest = name.digest();
        if (!pulled.has(digest)) {
            pulled.setName(name.reference(), digest); // damaged: there is nothing to move
            return;
        }
        Path disk = pulled.home(digest).resolve(ImageFiles.RAW_DISK);
        try (LockFile _ = lockOwn()) {
            own.place(
                    digest,
                    false,
                    work -> {
                        if (!device(work).equals(device(disk))) {
                            DiskSpace.require(work, pulled.image(name).bytes());
                        }
                        ImageFiles.copy(pulled.home(digest), work);
                    });
            own.setName(name.reference(), digest);
        }
        if (!isMadeHere(digest) && isSame(disk, own.home(digest).resolve(ImageFiles.RAW_DISK))) {
            pulled.setName(name.reference(), digest);
        } else {
            pulled.removeName(name.reference());
        }
    }

    private static Object device(Path file) throws IOException {
        return Files.getAttribute(file, "unix:dev");
    }

    private boolean isMadeHere(String digest) throws IOException {
        byte[] config = Files.readAllBytes(pulled.home(digest).resolve(ImageFiles.CONFIG));
        return digest.equals(digestOfBuilt(config)) || digest.equals(digestOfLoaded(config));
    }

    /**
     * Returns the synthetic manifest digest that those versions gave a built or committed image.
     */
    static String digestOfBuilt(byte[] config) {
        return digest("{\"schemaVersion\":2,\"config\":{\"digest\":\"%s\"},\"layers\":[]}", config);
    }

    /** Returns the synthetic manifest digest that they gave a loaded or imported image. */
    private static String digestOfLoaded(byte[] config) {
        return digest("{\"schemaVersion\":2,\"config\":{\"digest\":\"%s\"}}", config);
    }

    private static String digest(String manifest, byte[] config) {
        return Digest.of(
                manifest.replace("%s", Digest.of(config)).getBytes(StandardCharsets.UTF_8));
    }
}
