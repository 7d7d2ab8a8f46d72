package io.queztl.guests.oci;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The files other than the disk that a VM needs to boot an image, as text by file name. A snapshot
 * carries them, so that a restored VM can boot again after the image has been deleted.
 */
public final class ImageMetadata {
    private static final List<String> FILES =
            List.of(ImageFiles.FACTS, ImageFiles.CONFIG, ImageStore.DIGEST);

    private ImageMetadata() {}

    /** Reads the copy in the folder of a persistent VM; empty if it has none. */
    public static Map<String, String> ofVm(Path vmFolder) {
        try {
            return read(vmFolder.resolve(ImageStore.OF_VM), FILES);
        } catch (IOException e) {
            return Map.of();
        }
    }

    /** Reads them from the image store; empty if the image is not there. */
    public static Map<String, String> stored(Home home, String image) {
        try {
            return of(
                    new ImageStore(CacheFolder.of(home), home, line -> {})
                            .stored(ImageReference.parse(image)));
        } catch (CommandException | IOException e) {
            return Map.of();
        }
    }

    /** Reads those of an image in the image store. */
    public static Map<String, String> of(ImageStore.Image stored) throws IOException {
        Map<String, String> files =
                read(
                        stored.disk().resolveSibling("."),
                        List.of(ImageFiles.FACTS, ImageFiles.CONFIG));
        files.put(ImageStore.DIGEST, stored.digest());
        return files;
    }

    private static Map<String, String> read(Path folder, List<String> names) throws IOException {
        Map<String, String> files = new TreeMap<>();
        for (String name : names) {
            files.put(
                    name,
                    new String(Files.readAllBytes(folder.resolve(name)), StandardCharsets.UTF_8));
        }
        return files;
    }

    /** Whether a VM's image was built or committed, and not pulled or loaded. */
    public static boolean isBuilt(Path vmFolder) throws IOException {
        return ImageFiles.load(vmFolder.resolve(ImageStore.OF_VM).resolve(ImageFiles.FACTS))
                .containsKey("built");
    }

    /** Returns the digest of the image's manifest, or null. */
    public static @Nullable String digest(Map<String, String> files) {
        return files.get(ImageStore.DIGEST);
    }

    /** Whether a VM was created from the image with this digest, or from none yet. */
    public static boolean fits(Path vmFolder, @Nullable String digest) {
        String own = digest(ofVm(vmFolder));
        return own == null || own.equals(digest);
    }

    /** Writes them into the folder of a VM. Other names in the map are ignored. */
    public static void write(Map<String, String> files, Path vmFolder) throws IOException {
        Path folder = DurableFiles.createFolders(vmFolder.resolve(ImageStore.OF_VM));
        for (String name : FILES) {
            DurableFiles.write(folder.resolve(name), files.getOrDefault(name, ""));
        }
    }
}
