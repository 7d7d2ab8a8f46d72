package io.queztl.images.disk;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Which format an image has when nobody states it: the one that is recorded beside it, else the one
 * that its name ends with. Content never decides, for a guest can write it; where it speaks against
 * the name, the user is asked.
 */
public final class FormatRule {
    private FormatRule() {}

    /**
     * The format that the ending of a name stands for, null if it stands for none.
     *
     * @throws ImageException if it is one that cannot be written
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
     * The format of an image that is there, or what an NBD URI says; null if it has to be stated.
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
     * What to tell somebody who states a format that the image does not seem to have.
     *
     * @param readOnly whether nobody writes to it
     * @return a sentence without its full stop, null if all is well
     */
    public static @Nullable String doubt(String location, ImageFormat stated, boolean readOnly) {
        if (stated == ImageFormat.NBD || Images.isNbd(location)) {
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
