package io.queztl.cluster.migration;

import io.queztl.cluster.content.FileNames;
import io.queztl.images.disk.LayeredImage;
import io.queztl.store.vm.MigrationFiles;
import java.util.Set;

/** Classifies the files of a VM's folder ({@code docs/formats/vms.md}) by their relative paths. */
final class FolderFiles {
    /** The subfolder for copies of the files that the user has named on another node. */
    static final String ATTACHED = "attached";

    /** Where the target has a stopped VM's {@code --persist} disk until it takes the VM over. */
    static final String PERSISTENT_DISK = "persistent.qcow2";

    /** The target writes its own. */
    private static final Set<String> LOCAL = Set.of(Belongings.FILE, "vm.json", "spec.json");

    private FolderFiles() {}

    /** Returns whether a file stays behind: a lock, a record of one node, or work in progress. */
    static boolean isLocal(String path) {
        return LOCAL.contains(path) || MigrationFiles.isOfThisNode(path) || path.contains("/.");
    }

    /** Returns whether another node may create a file. */
    static boolean isCopied(String path) {
        return FileNames.isPlain(path) && !isLocal(path.split("/", 2)[0]);
    }

    /** Returns whether a file never changes, and is large enough to be sent by its content. */
    static boolean isContent(String path) {
        return path.equals("base")
                || path.startsWith("base" + LayeredImage.SUFFIX)
                || (path.startsWith("restored/snapshot/") || path.startsWith("checkpoints/"))
                        && !path.endsWith(".json");
    }
}
