package io.queztl.vmm.config;

import io.queztl.images.disk.FormatRule;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.RbdName;
import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A disk of a VM.
 *
 * @param location the image file, the URI of an NBD export, or an {@link RbdName}
 * @param format the image format; stated, never guessed from content that a guest can write
 * @param readOnly the guest cannot write it
 * @param serial its serial number for the guest, at most 20 printable ASCII characters
 * @param writeThrough each write is durable before the guest sees it complete, not only after a
 *     flush
 * @param overlay the image may name a backing file; only for images that Queztl created or the user
 *     trusts, since that name can refer to any file
 * @param snapshot writes are discarded when the VM ends: the code that builds the VM replaces the
 *     disk with an overlay, by {@link #overlaid}
 * @param cdrom true for a disc in a CD-ROM drive, which is read-only; else null, so that the
 *     description of an ordinary disk has no such key
 */
public record DiskConfig(
        String location,
        ImageFormat format,
        boolean readOnly,
        String serial,
        boolean writeThrough,
        boolean overlay,
        boolean snapshot,
        @Nullable Boolean cdrom)
        implements DeviceConfig {
    private static final int MAX_SERIAL = 20;

    private static final String SYNTAX =
            "PATH,format=raw|qcow2[,ro][,snapshot][,backing][,serial=TEXT][,cache=writeback|writethrough]";

    /** Checks the serial number. */
    public DiskConfig {
        if (!serial.matches("[ -~]{0," + MAX_SERIAL + "}")) {
            throw invalid(
                    "a disk's serial number has at most %d printable ASCII characters, not '%s'."
                            .formatted(MAX_SERIAL, serial));
        }
        if (format == ImageFormat.RBD) {
            checkRbd(location, readOnly, overlay, snapshot);
        }
        cdrom = Boolean.TRUE.equals(cdrom) ? cdrom : null;
        if (cdrom != null && (!readOnly || snapshot || !serial.isEmpty())) {
            throw invalid(
                    "the CD-ROM %s needs 'readOnly', and takes no 'snapshot' or 'serial'."
                            .formatted(location));
        }
    }

    /** Creates an ordinary disk. */
    public DiskConfig(
            String location,
            ImageFormat format,
            boolean readOnly,
            String serial,
            boolean writeThrough,
            boolean overlay,
            boolean snapshot) {
        this(location, format, readOnly, serial, writeThrough, overlay, snapshot, null);
    }

    /** Returns a CD-ROM drive with an ISO image, which is a file or an NBD export. */
    public static DiskConfig ofDisc(String location) {
        ImageFormat format = Images.isNbd(location) ? ImageFormat.NBD : ImageFormat.RAW;
        return new DiskConfig(location, format, true, "", false, false, false, true);
    }

    /** Returns a copy with another serial number. */
    public DiskConfig withSerial(String other) {
        return new DiskConfig(
                location, format, readOnly, other, writeThrough, overlay, snapshot, cdrom);
    }

    /** Returns a copy whose image is elsewhere. */
    public DiskConfig at(String other) {
        return new DiskConfig(
                other, format, readOnly, serial, writeThrough, overlay, snapshot, cdrom);
    }

    /** Whether this is a CD-ROM drive. */
    public boolean isDisc() {
        return cdrom != null;
    }

    private static void checkRbd(
            String location, boolean readOnly, boolean overlay, boolean snapshot) {
        RbdName name;
        try {
            name = RbdName.parse(location);
        } catch (IllegalArgumentException e) {
            throw invalid(e.getMessage() + ".");
        }
        if (overlay || snapshot) {
            throw invalid(
                    "cannot use '%s' with disk %s; omit it, or use a clone from 'queztl disk clone'."
                            .formatted(snapshot ? "snapshot" : "backing", location));
        }
        if (name.snapshot() != null && !readOnly) {
            throw invalid(
                    "disk %s is a snapshot, which cannot be written; add ',ro', or use a clone from 'queztl disk clone'."
                            .formatted(location));
        }
    }

    /**
     * Reads {@code
     * PATH[,format=raw|qcow2][,ro][,snapshot][,backing][,serial=TEXT][,cache=writeback|writethrough]};
     * a comma in the path is written twice. The format may be left out where it is recorded beside
     * the image or its name ends with it. In place of a path may be an NBD URI, or {@code
     * rbd:POOL/IMAGE}.
     *
     * @throws VmException if it is written differently
     */
    public static DiskConfig parse(String text) {
        List<String> parts = split(text);
        String location = parts.getFirst();
        ImageFormat format = null;
        boolean readOnly = false;
        String serial = "";
        boolean writeThrough = false;
        boolean snapshot = false;
        boolean backing = false;
        for (String part : parts.subList(1, parts.size())) {
            if (part.equals("format=raw")) {
                format = ImageFormat.RAW;
            } else if (part.equals("format=qcow2")) {
                format = ImageFormat.QCOW2;
            } else if (part.equals("format=nbd")) {
                format = ImageFormat.NBD;
            } else if (part.equals("format=rbd")) {
                format = ImageFormat.RBD;
            } else if (part.equals("ro")) {
                readOnly = true;
            } else if (part.equals("snapshot")) {
                snapshot = true;
            } else if (part.equals("backing")) {
                backing = true;
            } else if (part.startsWith("serial=")) {
                serial = part.substring("serial=".length());
            } else if (part.equals("cache=writeback")) {
                writeThrough = false;
            } else if (part.equals("cache=writethrough")) {
                writeThrough = true;
            } else {
                throw invalid(
                        ("--disk expects %s; '%s' in '%s' is not valid there; write a comma in"
                                        + " PATH as ',,'.")
                                .formatted(SYNTAX, part, text));
            }
        }
        if (location.isEmpty()) {
            throw invalid("--disk '%s' names no image; expected %s.".formatted(text, SYNTAX));
        }
        if (format == null) {
            format = find(location);
        }
        if (Images.isNbd(location) != (format == ImageFormat.NBD)) {
            throw invalid(
                    ("disk '%s': an nbd:// or nbd+unix:// URI needs the format nbd, and that"
                                    + " format needs such a URI.")
                            .formatted(location));
        }
        if (format != ImageFormat.RBD && Images.remoteFormat(location) == ImageFormat.RBD) {
            throw invalid(
                    "a disk named rbd:POOL/IMAGE is in Ceph and takes no format=%s; put ./ before the name of a file."
                            .formatted(format));
        }
        return new DiskConfig(location, format, readOnly, serial, writeThrough, backing, snapshot);
    }

    /** The parts between single commas; two of them are one that belongs to a part. */
    private static List<String> split(String text) {
        List<String> parts = new ArrayList<>();
        StringBuilder part = new StringBuilder();
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) != ',') {
                part.append(text.charAt(i));
            } else if (i + 1 < text.length() && text.charAt(i + 1) == ',') {
                part.append(',');
                i++;
            } else {
                parts.add(part.toString());
                part.setLength(0);
            }
        }
        parts.add(part.toString());
        return parts;
    }

    private static ImageFormat find(String location) {
        if (Images.recorded(location) == null
                && ForeignFormat.ofName(location) instanceof ForeignFormat foreign) {
            throw invalid(foreign.refusal(location));
        }
        @Nullable ImageFormat format;
        String why = "";
        try {
            format = FormatRule.find(location);
        } catch (IOException e) {
            format = null;
            why = " (" + e.getMessage() + ")";
        }
        if (format == null && !new File(location).exists()) {
            throw invalid(
                    "disk '%s' does not exist; check the path, and add ,format=raw or ,format=qcow2 to it."
                            .formatted(location));
        }
        if (format == null) {
            throw invalid(
                    ("the format of disk '%s' must be specified: --disk PATH,format=raw or"
                                    + " format=qcow2%s.")
                            .formatted(location, why));
        }
        return format;
    }

    /** Returns this disk with its image replaced by an overlay that Queztl created over it. */
    public DiskConfig overlaid(String file) {
        return new DiskConfig(
                file, ImageFormat.QCOW2, readOnly, serial, writeThrough, true, false, cdrom);
    }

    private static VmException invalid(String message) {
        return new VmException(VmException.Code.CONFIGURATION, message);
    }
}
