package io.queztl.guests.stock;

import io.queztl.base.process.ShellText;
import io.queztl.store.volume.VolumeStore;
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
        if (shares.isEmpty()) {
            return "";
        }
        List<ShareConfig> sorted = new ArrayList<>(shares);
        sorted.sort(Comparator.comparingInt(share -> depth(path(share, paths))));
        List<String> lines = new ArrayList<>();
        for (ShareConfig share : sorted) {
            if (share.fill() == ShareConfig.Fill.NOW) {
                lines.add(line("fill", share, paths));
            }
        }
        for (ShareConfig share : sorted) {
            lines.add(line(share.isFile() ? "file" : "share", share, paths));
        }
        return String.join("\n", lines);
    }

    private static String path(ShareConfig share, Map<String, String> paths) {
        return paths.getOrDefault(share.tag(), "/mnt/" + share.tag());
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

    private static String line(String function, ShareConfig share, Map<String, String> paths) {
        return String.join(
                " ",
                function,
                share.protocol() == ShareConfig.Protocol.VIRTIOFS ? "virtiofs" : "9p",
                ShellText.quoted(share.tag()),
                share.writable() ? "rw" : "ro",
                ShellText.quoted(path(share, paths)));
    }
}
