package io.queztl.guests.stock;

import io.queztl.api.spec.DiskVolumes;
import io.queztl.base.process.ShellText;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * Generates the input of the guest's {@code shares} script: which volumes to populate, and what to
 * mount.
 */
public final class ShareScript {
    /**
     * The script's working folders in a volume: one while it copies, one while it moves the copy
     * into place.
     */
    private static final String COPYING = ".queztl-copying", COPIED = ".queztl-copied";

    private ShareScript() {}

    /** Whether the share is a volume that is empty, or that a VM has only partly populated. */
    public static boolean needsFilling(ShareConfig share) {
        if (share.fill() == ShareConfig.Fill.NEVER || !VolumeStore.isVolume(share.folder())) {
            return false;
        }
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(share.target())) {
            for (Path entry : entries) {
                if (!entry.endsWith(COPYING)) {
                    return Files.exists(share.target().resolve(COPIED));
                }
            }
            return true;
        } catch (IOException | DirectoryIteratorException e) {
            return false; // It is a file, or the device will report what is wrong.
        }
    }

    /**
     * Returns the script's input. All volumes are populated before a mount can hide their source,
     * and a folder is mounted before those beneath it.
     *
     * @param paths mount points by tag; the default is {@code /mnt/TAG}
     */
    public static String lines(List<ShareConfig> shares, Map<String, String> paths) {
        return lines(shares, List.of(), paths);
    }

    /** Returns the script's input for shares and disk volumes. */
    public static String lines(
            List<ShareConfig> shares, List<DiskConfig> disks, Map<String, String> paths) {
        if (shares.isEmpty() && disks.isEmpty()) {
            return "";
        }
        List<Mount> mounts = new ArrayList<>();
        for (ShareConfig share : shares) {
            mounts.add(
                    new Mount(
                            share.isFile() ? "file" : "share",
                            share.protocol() == ShareConfig.Protocol.VIRTIOFS ? "virtiofs" : "9p",
                            share.tag(),
                            share.writable(),
                            path(share.tag(), paths),
                            share.fill() == ShareConfig.Fill.NOW));
        }
        for (DiskConfig disk : disks) {
            mounts.add(
                    new Mount(
                            "disk",
                            "ext4",
                            disk.serial(),
                            !disk.readOnly(),
                            path(disk.serial(), paths),
                            DiskVolumes.isFilled(disk)));
        }
        mounts.sort(Comparator.comparingInt(mount -> depth(mount.path())));
        List<String> lines = new ArrayList<>();
        for (Mount mount : mounts) {
            if (mount.filled()) {
                lines.add(mount.line("fill"));
            }
        }
        for (Mount mount : mounts) {
            lines.add(mount.line(mount.function()));
        }
        return String.join("\n", lines);
    }

    /** The arguments for one of the script's functions. */
    private record Mount(
            String function,
            String type,
            String tag,
            boolean writable,
            String path,
            boolean filled) {
        String line(String called) {
            return String.join(
                    " ",
                    called,
                    type,
                    ShellText.quoted(tag),
                    writable ? "rw" : "ro",
                    ShellText.quoted(path));
        }
    }

    private static String path(String tag, Map<String, String> paths) {
        return paths.getOrDefault(tag, "/mnt/" + tag);
    }

    private static int depth(String path) {
        int depth = 0;
        for (String name : path.split("/", -1)) {
            if (name.equals("..")) {
                depth = Math.max(0, depth - 1);
            } else if (!name.isEmpty() && !name.equals(".")) {
                depth++;
            }
        }
        return depth;
    }
}
