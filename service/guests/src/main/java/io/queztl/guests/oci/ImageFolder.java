package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.base.files.FileTrees;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A folder of images and their names, in the cache or in the data folder. Reading needs no lock;
 * callers of the writing methods must exclude other writers.
 */
final class ImageFolder {
    /** The listed name of an unreadable name file; the digits of the file's name follow. */
    private static final String UNREADABLE = "docker.io/library/damaged@sha256:";

    private static final String SUFFIX = ".properties";
    static final String NEW = ".new-";

    private final Path root;

    /**
     * The contents of a name file.
     *
     * @param digest of the manifest; empty if the file is damaged
     * @param sorted false if it was written by a version that kept all images in the cache
     */
    record Name(String reference, String digest, boolean sorted) {
        boolean isDamaged() {
            return digest.isEmpty();
        }
    }

    /** Writes the files of an image into an empty folder. */
    interface Making {
        void make(Path work) throws IOException;
    }

    ImageFolder(Path root) {
        this.root = root;
    }

    Path root() {
        return root;
    }

    Path home(String digest) {
        return root.resolve(digest.replace(':', '-'));
    }

    /** Returns the digest of the image in a folder. */
    static String digestOf(Path home) {
        return String.valueOf(home.getFileName()).replace('-', ':');
    }

    /** Returns the folders of all images, also of damaged ones. */
    List<Path> homes() throws IOException {
        return entries(root).stream().filter(each -> Digest.isOne(digestOf(each))).toList();
    }

    private Path file(String reference) {
        String sum =
                reference.startsWith(UNREADABLE)
                        ? reference
                        : Digest.of(reference.getBytes(StandardCharsets.UTF_8));
        return root.resolve("names").resolve(sum.substring(sum.lastIndexOf(':') + 1) + SUFFIX);
    }

    /** The name, or null if it is not here. */
    @Nullable Name name(String reference) {
        return read(file(reference));
    }

    private static @Nullable Name read(Path file) {
        try {
            Properties name = ImageFiles.load(file);
            String digest = name.getProperty("manifest", "");
            String reference = name.getProperty("reference", "");
            if (Digest.isOne(digest) && !reference.isEmpty()) {
                return new Name(reference, digest, name.containsKey("sorted"));
            }
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException e) {
            if (!Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
                return null;
            }
        }
        String digits = String.valueOf(file.getFileName()).replace(SUFFIX, "");
        return new Name(UNREADABLE + digits, "", true);
    }

    /** All names, including damaged ones. */
    List<Name> names() throws IOException {
        List<Name> all = new ArrayList<>();
        for (Path file : entries(root.resolve("names"))) {
            Name name = file.toString().endsWith(SUFFIX) ? read(file) : null;
            if (name != null) {
                all.add(name);
            }
        }
        return all;
    }

    /** Lists a folder; one that does not exist is empty. */
    static List<Path> entries(Path folder) throws IOException {
        try (var files = Files.list(folder)) {
            return files.toList();
        } catch (IOException e) {
            if (Files.isDirectory(folder)) {
                throw e;
            }
            return List.of();
        }
    }

    /**
     * Returns the image that a name refers to.
     *
     * @throws IOException if it is damaged; the message is a clause that callers complete
     */
    ImageStore.Image image(Name name) throws IOException {
        if (name.isDamaged()) {
            throw new IOException("its name file is unreadable");
        }
        return ImageFiles.read(home(name.digest), name.reference, name.digest, true);
    }

    /** Whether an image is here and not damaged. */
    boolean has(String digest) {
        try {
            ImageFiles.read(home(digest), "", digest, true);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns the layers of an image; null unless all of them are here. */
    @Nullable LayerList layers(String digest) {
        LayerList list = LayerList.read(home(digest));
        return list != null && list.isComplete(digest) ? list : null;
    }

    /**
     * Creates an image unless it exists; replaces a damaged one.
     *
     * @param withLayers whether {@code making} writes layers; an image that lacks them then gets
     *     them, and keeps its disk
     */
    void place(String digest, boolean withLayers, Making making) throws IOException {
        boolean exists = has(digest);
        if (exists && (!withLayers || layers(digest) != null)) {
            return;
        }
        Path work = Files.createTempDirectory(DurableFiles.createFolders(root), NEW);
        try {
            making.make(work);
            if (!exists) {
                FileTrees.deleteQuietly(home(digest));
                DurableFiles.publish(work, home(digest));
            } else {
                addLayers(work, home(digest));
            }
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    /** The list of the layers comes last. */
    private static void addLayers(Path from, Path home) throws IOException {
        DurableFiles.syncTree(from);
        for (Path file : entries(from)) {
            Path target = home.resolve(file.getFileName());
            if (file.endsWith(ImageFiles.MANIFEST)
                    || file.toString().endsWith(LayerFile.BLOB_SUFFIX)
                    || LayerFile.isPart(file) && !Files.exists(target)) {
                Files.move(file, target, StandardCopyOption.ATOMIC_MOVE);
            }
        }
        DurableFiles.publishOver(from.resolve(LayerList.FILE), home.resolve(LayerList.FILE));
    }

    /** Points a name at an image that {@link #place} has created. */
    void setName(String reference, String digest) throws IOException {
        Properties name = new Properties();
        name.setProperty("reference", reference);
        name.setProperty("manifest", digest);
        name.setProperty("sorted", "true");
        DurableFiles.createFolders(root.resolve("names"));
        ImageFiles.store(name, file(reference));
    }

    /** Removes a name; false if it is not here. */
    boolean removeName(String reference) throws IOException {
        Path file = file(reference);
        if (Files.isDirectory(file)) {
            FileTrees.deleteQuietly(file);
            return true;
        }
        return name(reference) != null && DurableFiles.delete(file);
    }

    /**
     * Deletes unreferenced images and the leftovers of killed processes. While any name is damaged,
     * no image is deleted: the name could refer to any of them.
     */
    void sweep() throws IOException {
        Set<Path> used = new HashSet<>();
        boolean known = Files.isDirectory(root.resolve("names"));
        for (Path file : entries(root.resolve("names"))) {
            if (file.toString().endsWith(SUFFIX)) {
                Name name = read(file); // a listed file that seems missing is unreadable, too
                known &= name != null && !name.isDamaged();
                used.add(home(name == null ? "" : name.digest));
            }
        }
        for (Path file : entries(root)) {
            String name = String.valueOf(file.getFileName());
            if (name.startsWith(NEW)
                    || known && name.matches("sha(256|512)-.*") && !used.contains(file)) {
                FileTrees.deleteQuietly(file);
            }
        }
    }
}
