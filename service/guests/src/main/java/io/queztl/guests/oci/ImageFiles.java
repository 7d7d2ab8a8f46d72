package io.queztl.guests.oci;

import io.queztl.api.spec.ImageConfig;
import io.queztl.base.files.FileTrees;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/** The files in the folder of one image ({@code docs/formats/image-store.md}). */
final class ImageFiles {
    static final String FACTS = "image.properties";
    static final String CONFIG = "config.json";
    static final String DISK = "disk.raw";

    /** The key in {@link #FACTS} for the length of {@link #DISK}; older images lack it. */
    static final String DISK_BYTES = "diskBytes";

    /** The key for the length of the base of a {@link DerivedDisk}; other images lack it. */
    static final String BASE_BYTES = "baseBytes";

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
            if (!"1".equals(facts.getProperty("version"))) {
                throw new IOException("it is empty, or of another version");
            }
            Account account = account(facts);
            long bytes = Long.parseLong(facts.getProperty("bytes", ""));
            file = CONFIG;
            ImageConfig config = ImageConfig.parse(Files.readAllBytes(home.resolve(CONFIG)));
            boolean derived = facts.containsKey(BASE_BYTES);
            if (derived && withDisk) {
                file = DerivedDisk.BASE;
                checkDisk(home.resolve(file), facts.getProperty(BASE_BYTES));
            }
            file = derived ? DerivedDisk.OVERLAY : DISK;
            Path disk = home.resolve(file);
            if (withDisk) {
                checkDisk(disk, facts.getProperty(DISK_BYTES));
            }
            return new ImageStore.Image(reference, digest, disk, config, account, bytes);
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
     * Copies an image's files into an empty folder; the disk and the layers are hard-linked if
     * possible.
     */
    static void copy(Path from, Path to) throws IOException {
        try (var files = Files.list(from)) {
            for (Path file :
                    files.filter(each -> Files.isRegularFile(each) && !DataMap.isMap(each))
                            .toList()) {
                Path target = to.resolve(file.getFileName());
                if (file.toString().endsWith(ImageBlobs.LAYER_SUFFIX)) {
                    ImageBlobs.share(file, target);
                } else if (DerivedDisk.is(file)) {
                    BuildDisks.link(file, target);
                } else if (!file.endsWith(DISK) && !file.endsWith(DerivedDisk.BASE)) {
                    Files.copy(file, target);
                } else if (Files.size(file) > 0) {
                    RootDisk.link(file, target);
                }
            }
        }
    }
}
