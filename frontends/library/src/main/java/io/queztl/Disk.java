package io.queztl;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.file.Path;

/** A disk image for {@link VmBuilder#disk(Disk)}. It is immutable: the methods return copies. */
public final class Disk {
    private static final int QCOW2_CLUSTER = 1 << 16;
    private static final int QCOW2_VERSION = 3;

    private final String image;
    private final ImageFormat format;
    private final boolean readOnly;
    private final boolean discardWrites;
    private final boolean writeThrough;
    private final String serial;

    private Disk(
            String image,
            ImageFormat format,
            boolean readOnly,
            boolean discardWrites,
            boolean writeThrough,
            String serial) {
        this.image = image;
        this.format = format;
        this.readOnly = readOnly;
        this.discardWrites = discardWrites;
        this.writeThrough = writeThrough;
        this.serial = serial;
    }

    /** Returns a disk that the guest may write to. */
    public static Disk of(Path image, DiskFormat format) {
        ImageFormat stored =
                switch (format) {
                    case RAW -> ImageFormat.RAW;
                    case QCOW2 -> ImageFormat.QCOW2;
                };
        return new Disk(image.toAbsolutePath().toString(), stored, false, false, false, "");
    }

    /**
     * Creates an empty image now, which takes space only as the guest writes. Deleting it is up to
     * the caller.
     *
     * @throws QueztlException if the file exists, or cannot be created
     */
    public static Disk create(Path image, DiskFormat format, MiB size) {
        Disk disk = of(image, format);
        Failures.run(() -> {
            try {
                if (format == DiskFormat.RAW) {
                    Images.createRaw(image, size.bytes());
                } else {
                    Images.createQcow2(image, size.bytes(), QCOW2_CLUSTER, QCOW2_VERSION);
                }
                Images.record(image, disk.format);
            } catch (IOException e) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "cannot create the disk %s: %s.".formatted(image, Reasons.withFile(e)),
                        e);
            }
        });
        return disk;
    }

    /**
     * Returns a disk in Ceph that the guest may write to. It cannot {@link #discardWrites}.
     *
     * @param image {@code POOL[/NAMESPACE]/IMAGE[@SNAPSHOT][:id=USER][:conf=FILE]}
     */
    public static Disk rbd(String image) {
        return new Disk("rbd:" + image, ImageFormat.RBD, false, false, false, "");
    }

    /** The guest can only read the disk. */
    public Disk readOnly() {
        return new Disk(image, format, true, discardWrites, writeThrough, serial);
    }

    /** The guest's writes go to an overlay that ends with the run; the image does not change. */
    public Disk discardWrites() {
        return new Disk(image, format, readOnly, true, writeThrough, serial);
    }

    /** Each write is durable before it completes, not only after a flush. */
    public Disk writeThrough() {
        return new Disk(image, format, readOnly, discardWrites, true, serial);
    }

    /** Sets the serial number that the guest sees: at most 20 printable ASCII characters. */
    public Disk serial(String text) {
        return new Disk(image, format, readOnly, discardWrites, writeThrough, text);
    }

    /** Returns it in the syntax of {@code --disk}. */
    String text() {
        return image.replace(",", ",,")
                + ",format="
                + format
                + (readOnly ? ",ro" : "")
                + (discardWrites ? ",snapshot" : "")
                + (writeThrough ? ",cache=writethrough" : "")
                + ",serial="
                + serial.replace(",", ",,");
    }

    DiskConfig config() {
        return new DiskConfig(image, format, readOnly, serial, writeThrough, false, discardWrites);
    }
}
