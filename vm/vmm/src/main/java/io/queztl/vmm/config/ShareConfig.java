package io.queztl.vmm.config;

import io.queztl.devices.virtio.fs9p.Virtio9p;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A host folder shared with the guest, or a single file shared in an otherwise empty folder.
 *
 * @param folder the shared folder with its subtree, or the file
 * @param tag the guest's mount tag: letters, digits, {@code _}, {@code -} and {@code .}
 * @param writable whether the guest may change it
 * @param user the owner that the guest sees for files of the user who runs the VM
 * @param group the group that the guest sees for those files
 * @param subpath the folder or file beneath {@code folder} that is shared instead; null for all
 * @param fill whether the guest first copies its own files into it; null to decide when the VM
 *     starts, by whether it is an empty volume
 * @param protocol the kind of device; null for the best that the guest is known to support
 */
public record ShareConfig(
        Path folder,
        String tag,
        boolean writable,
        int user,
        int group,
        @Nullable String subpath,
        @Nullable Fill fill,
        @Nullable Protocol protocol)
        implements DeviceConfig {
    private static final Pattern TAG = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.-]*");

    /** Whether a guest copies what it has at the mount point into the folder. */
    public enum Fill {
        /** Docker's {@code nocopy}. */
        NEVER,
        /** The guest's first mount is for that, and may write even if the later ones may not. */
        NOW
    }

    /** The kinds of device. */
    public enum Protocol {
        /** FUSE over VirtIO. */
        VIRTIOFS,
        /** 9P2000.L over VirtIO. */
        NINEP
    }

    /** Checks tag and subpath. */
    public ShareConfig {
        if (!TAG.matcher(tag).matches() || tag.length() > Virtio9p.MAX_TAG) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "--share: invalid tag '%s': use at most %d letters, digits, '_', '-' and '.'."
                            .formatted(tag, Virtio9p.MAX_TAG));
        }
        if (subpath != null && !staysBeneath(subpath)) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "invalid subpath '%s': it must be a relative path within its volume."
                            .formatted(subpath));
        }
    }

    private static boolean staysBeneath(String subpath) {
        try {
            Path path = Path.of(subpath).normalize();
            return !path.isAbsolute() && !path.startsWith("..");
        } catch (InvalidPathException e) {
            return false;
        }
    }

    /** The whole folder, on the device that suits the guest. */
    public ShareConfig(Path folder, String tag, boolean writable, int user, int group) {
        this(folder, tag, writable, user, group, null, null, null);
    }

    /** One whose files are those of the guest's root. */
    public ShareConfig(Path folder, String tag, boolean writable) {
        this(folder, tag, writable, 0, 0);
    }

    /** The folder with its subpath; symbolic links in that are not checked here. */
    public Path target() {
        return subpath == null ? folder : folder.resolve(subpath);
    }

    /** Whether the folder is the data of a volume, and no link to a folder of the user's. */
    public boolean isVolumeData() {
        return folder.endsWith("_data")
                && Files.exists(folder.resolveSibling("volume.json"))
                && !Files.isSymbolicLink(folder);
    }

    /** Whether it is a file now. */
    public boolean isFile() {
        return Files.isRegularFile(target());
    }

    /** Returns a copy for a guest whose program runs as a user other than root. */
    public ShareConfig ownedBy(int newUser, int newGroup) {
        return new ShareConfig(folder, tag, writable, newUser, newGroup, subpath, fill, protocol);
    }

    /** Returns a copy with another folder path. */
    public ShareConfig at(Path path) {
        return new ShareConfig(path, tag, writable, user, group, subpath, fill, protocol);
    }

    /** Returns a copy with the settings that are decided when a VM starts. */
    public ShareConfig with(@Nullable Fill newFill, Protocol newProtocol) {
        return new ShareConfig(folder, tag, writable, user, group, subpath, newFill, newProtocol);
    }

    /**
     * Reads {@code FOLDER:TAG[:ro|:rw]}, where {@code ,9p} or {@code ,virtiofs} may follow.
     *
     * @throws VmException if it is something else
     */
    public static ShareConfig parse(String text) {
        if (text.endsWith(",9p") || text.endsWith(",virtiofs")) {
            return parse(text.substring(0, text.lastIndexOf(',')))
                    .with(null, text.endsWith(",9p") ? Protocol.NINEP : Protocol.VIRTIOFS);
        }
        boolean writable = text.endsWith(":rw");
        String rest =
                writable || text.endsWith(":ro") ? text.substring(0, text.length() - 3) : text;
        int colon = rest.lastIndexOf(':');
        if (colon < 1) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "--share takes FOLDER:TAG, FOLDER:TAG:ro or FOLDER:TAG:rw, not '%s'."
                            .formatted(text));
        }
        try {
            return new ShareConfig(
                    Path.of(rest.substring(0, colon)), rest.substring(colon + 1), writable);
        } catch (InvalidPathException e) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "--share: invalid path '%s'; name a folder.".formatted(rest),
                    e);
        }
    }
}
