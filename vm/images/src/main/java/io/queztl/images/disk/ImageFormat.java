package io.queztl.images.disk;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The formats of images. A format is stated or recorded, never guessed from content. */
public enum ImageFormat {
    /** The disk's bytes and nothing else, in a file or a block device. */
    RAW,
    /** QEMU's copy-on-write format, versions 2 and 3. */
    QCOW2,
    /** A network block device: a URI {@code nbd://} or {@code nbd+unix://}. */
    NBD,
    /** An image in Ceph, named by an {@link RbdName}. */
    RBD,
    /** The read-only disk of an OCI image, a {@link LayeredImage}. Users cannot name it. */
    LAYERS;

    /** Whether such an image is on a server, not in a file. */
    public boolean remote() {
        return this == NBD || this == RBD;
    }

    /** The format of that name, in any case; {@link IllegalArgumentException} if there is none. */
    public static ImageFormat of(String name) {
        for (ImageFormat f : values()) {
            if (f != LAYERS && f.toString().equalsIgnoreCase(name)) {
                return f;
            }
        }
        throw new IllegalArgumentException(
                "unknown image format '" + name + "'; expected raw, qcow2, nbd or rbd");
    }

    /**
     * Returns the format of a backing file by its name in a qcow2 header; null if there is none.
     */
    static @Nullable ImageFormat ofBacking(@Nullable String name) {
        return switch (name) {
            case "raw" -> RAW;
            case "qcow2" -> QCOW2;
            case "layers" -> LAYERS;
            case null, default -> null;
        };
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
