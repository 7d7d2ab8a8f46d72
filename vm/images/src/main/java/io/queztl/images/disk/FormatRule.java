package io.queztl.images.disk;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Determines the format of an image when none is stated: the one recorded beside it, or else the
 * one its extension implies. The content never decides, because a guest can write it; if it
 * contradicts the name, the user is asked.
 */
public final class FormatRule {
    private FormatRule() {}

    /**
     * Returns the format that a name's extension implies, or null if it implies none.
     *
     * @throws ImageException if that format cannot be written
     */
    public static @Nullable ImageFormat ofName(String name) throws ImageException {
        String ending =
                name.substring(Math.max(name.lastIndexOf('.'), name.lastIndexOf('/')) + 1)
                        .toLowerCase(Locale.ROOT);
        return switch (ending) {
            case "raw", "dd", "iso" -> ImageFormat.RAW;
            case "qcow2" -> ImageFormat.QCOW2;
            case "qcow", "qed", "vdi", "vhd", "vhdx", "vmdk", "vpc" ->
                    throw new ImageException(
                            ("the name of %s suggests the format %s, which is not supported;"
                                            + " specify raw or qcow2")
                                    .formatted(name, ending));
            default -> null;
        };
    }

    /**
     * The format of an image that is there, or what a remote name says; null if it has to be
     * stated.
     *
     * @throws ImageException if name and content differ, so that it has to be stated, too
     */
    public static @Nullable ImageFormat find(String location) throws IOException {
        ImageFormat recorded = Images.recorded(location);
        if (recorded != null) {
            return recorded;
        }
        ImageFormat named = ofName(location);
        if (named == ImageFormat.RAW && looksLikeQcow2(Path.of(location))) {
            throw new ImageException(
                    ("the image %s is named like a raw image but looks like qcow2; specify its"
                                    + " format")
                            .formatted(location));
        }
        return named;
    }

    /**
     * Returns a warning for a user who states a format that the image does not appear to have.
     *
     * @param readOnly whether the image is only read
     * @return a message without a final full stop, or null if the format is plausible
     */
    public static @Nullable String doubt(String location, ImageFormat stated, boolean readOnly) {
        if (stated.remote() || Images.isNbd(location)) {
            return null;
        }
        Path path = Path.of(location);
        ImageFormat recorded = Images.recorded(path);
        if (recorded == stated) {
            return null;
        }
        if (stated == ImageFormat.QCOW2) {
            return recorded == null
                    ? null
                    : "the image %s is recorded as %s but is used as qcow2, as specified"
                            .formatted(path, recorded);
        }
        if (!looksLikeQcow2(path)) {
            return null;
        }
        return "the image %s looks like qcow2 but is used as raw, as specified%s"
                .formatted(path, readOnly ? "" : "; if that is wrong, writing to it destroys it");
    }

    private static boolean looksLikeQcow2(Path path) {
        if (!Files.isRegularFile(path)) {
            return false;
        }
        try (ImageFile file = ImageFile.open(path, true)) {
            Qcow2Header.read(file);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Keeps an image that was made as qcow2 from being written as raw, and records raw ones, so
     * that what a guest writes to its first sectors raises no question later.
     */
    static void checkRaw(ImageFile file) throws IOException {
        Path path = file.path();
        if (!Files.isRegularFile(path)) {
            return;
        }
        ImageFormat recorded = Images.recorded(path);
        byte[] magic = new byte[4];
        file.read(0, MemorySegment.ofArray(magic));
        boolean qcow2 = ByteBuffer.wrap(magic).getInt() == Qcow2Header.MAGIC;
        if (qcow2 && recorded == ImageFormat.QCOW2) {
            throw new ImageException(
                    ("the image %s was created as qcow2, and a guest that writes to it as raw"
                                    + " would destroy it; use it as qcow2, or use a copy")
                            .formatted(path));
        }
        if (!qcow2 && recorded != ImageFormat.RAW) {
            Images.record(path, ImageFormat.RAW);
        }
    }
}
