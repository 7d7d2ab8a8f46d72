package io.queztl.guests.oci;

import io.queztl.api.spec.ImageConfig;
import io.queztl.base.files.FileTrees;
import io.queztl.images.disk.LayeredImage;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.linux.SparseCopy;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** The files in the folder of one image ({@code docs/formats/image-store.md}). */
final class ImageFiles {
    static final String FACTS = "image.properties";
    static final String CONFIG = "config.json";
    static final String MANIFEST = "manifest.json";

    /** The disk of version 1: a raw file, or an overlay of {@link #BASE}. */
    static final String RAW_DISK = "disk.raw";

    static final String OVERLAY = "changes.v1.qcow2";
    static final String BASE = "base";

    private ImageFiles() {}

    /**
     * Reads an image.
     *
     * @param withDisk whether the disk must exist; a VM's copy of the other files has none
     * @throws IOException if it is damaged; the message is a clause that callers complete
     */
    static ImageStore.Image read(Path home, String reference, String digest, boolean withDisk)
            throws IOException {
        String file = FACTS;
        try {
            Properties facts = load(home.resolve(FACTS));
            String version = facts.getProperty("version", "");
            if (!version.equals("1") && !version.equals("2")) {
                throw new IOException("it is empty, or of another version");
            }
            Account account = account(facts);
            long bytes = Long.parseLong(facts.getProperty("bytes", ""));
            file = CONFIG;
            byte[] document = Files.readAllBytes(home.resolve(CONFIG));
            ImageConfig config = ImageConfig.parse(document);
            boolean overlay = facts.containsKey("baseBytes");
            if (overlay && withDisk) {
                file = BASE;
                checkDisk(home.resolve(file), facts.getProperty("baseBytes"));
            }
            file = version.equals("2") ? ImageDisk.NAME : overlay ? OVERLAY : RAW_DISK;
            Path disk = home.resolve(file);
            if (withDisk) {
                checkDisk(disk, facts.getProperty("diskBytes"));
            }
            return new ImageStore.Image(
                    reference,
                    digest,
                    disk,
                    config,
                    account,
                    bytes,
                    ImageConfig.platformOf(document),
                    overlay || facts.containsKey("built"));
        } catch (NoSuchFileException e) {
            throw new IOException(file + " is missing", e);
        } catch (IOException e) {
            throw new IOException("cannot use " + file + ": " + Reasons.of(e), e);
        } catch (NumberFormatException e) {
            throw new IOException(file + " is incomplete", e);
        }
    }

    private static Account account(Properties facts) {
        List<Integer> groups = new ArrayList<>();
        for (String group : facts.getProperty("groups", "").split(",", -1)) {
            if (!group.isEmpty()) {
                groups.add(Integer.valueOf(group));
            }
        }
        return new Account(
                Integer.parseInt(facts.getProperty("user", "")),
                Integer.parseInt(facts.getProperty("group", "")),
                groups,
                facts.getProperty("home", "/"));
    }

    private static void checkDisk(Path disk, @Nullable String expected) throws IOException {
        long length = Files.size(disk);
        if (length == 0
                || !Files.isRegularFile(disk)
                || expected != null && !expected.equals(Long.toString(length))) {
            throw new IOException("it has the wrong length");
        }
        if (LayeredImage.isNamed(disk)) {
            List<String> _ = LayeredImage.parts(disk);
        }
    }

    /** Stores what a run needs in addition to the configuration, in a folder with any disk. */
    static void storeFacts(Account account, long bytes, boolean built, Path home)
            throws IOException {
        Properties facts = new Properties();
        facts.setProperty("version", Files.exists(home.resolve(ImageDisk.NAME)) ? "2" : "1");
        facts.setProperty("user", "" + account.user());
        facts.setProperty("group", "" + account.group());
        facts.setProperty(
                "groups",
                String.join(",", account.groups().stream().map(String::valueOf).toList()));
        facts.setProperty("home", account.home());
        facts.setProperty("bytes", "" + bytes);
        if (built) {
            facts.setProperty("built", "true");
        }
        store(facts, home.resolve(FACTS));
    }

    /** Whether a file exists, and has these bytes. */
    static boolean has(Path file, byte[] content) throws IOException {
        try {
            return Files.isRegularFile(file)
                    && Files.size(file) == content.length
                    && Arrays.equals(Files.readAllBytes(file), content);
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    static Properties load(Path file) throws IOException {
        Properties properties = new Properties();
        try (InputStream in = Files.newInputStream(file)) {
            properties.load(in);
        } catch (IllegalArgumentException e) {
            throw new IOException("it is not a properties file", e);
        }
        return properties;
    }

    static void store(Properties properties, Path target) throws IOException {
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        properties.store(text, null);
        if (Files.isDirectory(target)) {
            FileTrees.deleteQuietly(target);
        }
        DurableFiles.write(target, text.toByteArray());
    }

    /**
     * Copies an image's files into an empty folder of the store. The large ones are hard-linked if
     * possible, and layers preferably to those of the images beside that folder.
     */
    static void copy(Path from, Path to) throws IOException {
        List<Path> neighbours = ImageFolder.entries(to.resolveSibling(".").normalize());
        try (DurableFiles.Draft _ = DurableFiles.draft(to)) {
            for (Path file : ImageFolder.entries(from)) {
                String name = String.valueOf(file.getFileName());
                if (!Files.isRegularFile(file) || name.startsWith(".")) {
                    continue;
                }
                if (isLayer(file)) {
                    share(file, to.resolve(name), neighbours);
                } else if (List.of(ImageDisk.NAME, RAW_DISK, OVERLAY, BASE).contains(name)) {
                    SparseCopy.linkOrCopy(file, to.resolve(name));
                } else {
                    Files.copy(file, to.resolve(name));
                }
            }
        }
    }

    private static boolean isLayer(Path file) {
        return LayerFile.isPart(file) || file.toString().endsWith(LayerFile.BLOB_SUFFIX);
    }

    /**
     * Replaces the layers in a folder from another node or a backup by links to those of the images
     * beside it. The others are verified if they are sealed, since pulls would trust them.
     */
    static void adoptLayers(Path home) throws IOException {
        List<Path> neighbours =
                new ArrayList<>(ImageFolder.entries(home.resolveSibling(".").normalize()));
        neighbours.removeIf(each -> each.getFileName().toString().startsWith("."));
        for (Path file : ImageFolder.entries(home)) {
            if (!isLayer(file)) {
                continue;
            }
            Path same = equal(file, String.valueOf(file.getFileName()), neighbours);
            if (same != null) {
                share(same, file, List.of());
            } else if (isSealed(file) && !LayerFile.matchesName(file)) {
                throw new IOException("one of its layers does not match its digest");
            }
        }
    }

    private static boolean isSealed(Path file) {
        return LayerFile.isPart(file) && LayerFile.isSealed(file);
    }

    /**
     * Gives an unchanging file another name, and syncs it. A file with that name is replaced.
     *
     * @param folders an equal file of that name in one of these is linked instead
     */
    static void share(Path file, Path target, List<Path> folders) throws IOException {
        Path same = equal(file, String.valueOf(target.getFileName()), folders);
        Path source = same == null ? file : same;
        if (Files.exists(target) && Files.isSameFile(source, target)) {
            return;
        }
        Path part = target.resolveSibling(DurableFiles.PART + UUID.randomUUID());
        try {
            SparseCopy.linkOrCopy(source, part);
            DurableFiles.sync(part);
            Files.move(part, target, StandardCopyOption.ATOMIC_MOVE);
            DataMap.copy(part, target);
        } finally {
            Files.deleteIfExists(part);
            Files.deleteIfExists(DataMap.beside(part));
        }
    }

    private static @Nullable Path equal(Path file, String name, List<Path> folders)
            throws IOException {
        long length = Files.size(file);
        for (Path folder : folders) {
            Path other = folder.resolve(name);
            if (other.toFile().length() == length
                    && Files.isReadable(other)
                    && (isSealed(file) && isSealed(other) || Files.mismatch(file, other) < 0)) {
                return other;
            }
        }
        return null;
    }
}
