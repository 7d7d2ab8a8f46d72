package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.base.files.CacheFolder;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A folder of images and their names: that in the cache, or that in the data folder. Reading needs
 * no lock; the caller of a method that writes keeps other writers out.
 */
final class ImageFolder {
    /** How a name is listed whose file cannot be read; the digits of the file's name follow. */
    private static final String UNREADABLE = "docker.io/library/damaged@sha256:";

    private static final String SUFFIX = ".properties";
    private static final String NEW = ".new-";

    private final Path root;

    /**
     * The file of a name.
     *
     * @param digest of the manifest; empty if the file is damaged
     * @param sorted false if it was written when all images were in the cache, pulled or not
     */
    record Name(String reference, String digest, boolean sorted) {
        boolean isDamaged() {
            return digest.isEmpty();
        }
    }

    /** Makes the files of an image in an empty folder. */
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

    private static List<Path> entries(Path folder) throws IOException {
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
     * The image that a name leads to.
     *
     * @throws IOException if it is damaged, with the end of a sentence
     */
    ImageStore.Image image(Name name) throws IOException {
        if (name.isDamaged()) {
            throw new IOException("the file of its name cannot be read");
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

    /** Makes an image unless it is here; a damaged one is replaced. */
    void place(String digest, Making making) throws IOException {
        if (has(digest)) {
            return;
        }
        Path work = Files.createTempDirectory(DurableFiles.createFolders(root), NEW);
        try {
            making.make(work);
            CacheFolder.delete(home(digest));
            DurableFiles.publish(work, home(digest));
        } finally {
            CacheFolder.delete(work);
        }
    }

    /** Has a name lead to an image that {@link #place} has made. */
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
            CacheFolder.delete(file);
            return true;
        }
        return name(reference) != null && DurableFiles.delete(file);
    }

    /**
     * Deletes what no name leads to, and what killed processes have left. While a name is damaged
     * no image is deleted: any of them could be its image.
     */
    void sweep() throws IOException {
        Set<Path> used = new HashSet<>();
        boolean known = true;
        for (Name name : names()) {
            used.add(home(name.digest));
            known &= !name.isDamaged();
        }
        for (Path file : entries(root)) {
            String name = String.valueOf(file.getFileName());
            if (name.startsWith(NEW)
                    || known && name.matches("sha(256|512)-.*") && !used.contains(file)) {
                CacheFolder.delete(file);
            }
        }
    }
}
