package io.queztl.vmm.config;

import io.queztl.devices.virtio.fs9p.Virtio9p;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A folder of the host for the guest; or one file, in a folder that has nothing else.
 *
 * @param folder what is shared, with all that is beneath it; or the file
 * @param tag what the guest mounts: letters, digits, {@code _}, {@code -} and {@code .}
 * @param writable whether the guest may change it
 * @param user whom the guest sees as owner of the files of the user who runs the VM
 * @param group the same for the group
 * @param subpath the folder or file beneath {@code folder} that is shared instead; null for all
 * @param fill whether the guest copies its own files into it first; null to decide that when the VM
 *     starts, by whether it is an empty volume
 * @param protocol the kind of device; null for the best that the guest is known to have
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

    /** Whether it is a file now. */
    public boolean isFile() {
        return Files.isRegularFile(target());
    }

    /** The same for a guest whose program runs as another user than root. */
    public ShareConfig ownedBy(int newUser, int newGroup) {
        return new ShareConfig(folder, tag, writable, newUser, newGroup, subpath, fill, protocol);
    }

    /** The same with another path to its folder. */
    public ShareConfig at(Path path) {
        return new ShareConfig(path, tag, writable, user, group, subpath, fill, protocol);
    }

    /** The same with what is decided when a VM starts. */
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
