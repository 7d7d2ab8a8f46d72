package io.queztl.cluster.migration;

import io.queztl.api.needs.Action;
import io.queztl.api.spec.VmSpec;
import io.queztl.images.disk.ImageFormat;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * The files that a VM would have in its folder on another node, whether it is running or not.
 * Volumes and shared folders are left out. The maps are by the paths in that folder.
 *
 * @param spec with paths relative to that folder
 * @param needsImage whether the next boot needs the image of the image store
 * @param contents the unchanging files
 * @param files all others
 * @param disks those of {@code files} that are writable disks outside the VM's present folder
 * @param warnings what the action changes or leaves out, in clauses without a full stop
 */
public record FolderSurvey(
        VmSpec spec,
        VmMetadata metadata,
        boolean needsImage,
        Map<String, Path> contents,
        Map<String, Path> files,
        Map<String, Disk> disks,
        List<String> warnings) {
    /** The path of the disk of {@code --persist}. */
    public static final String PERSISTENT_DISK = FolderFiles.PERSISTENT_DISK;

    /** How the paths of the user's files begin. */
    public static final String ATTACHED = FolderFiles.ATTACHED + "/";

    /**
     * A writable disk.
     *
     * @param overlay whether its backing file is followed
     */
    public record Disk(ImageFormat format, boolean overlay) {}

    /**
     * Lists the files of a VM, without opening its disks.
     *
     * @param action a failover or a backup
     * @throws CommandException if something ties the VM to this node
     */
    public static FolderSurvey of(LocalNode node, StoredVm vm, Action action) throws IOException {
        return MigrationPlan.survey(node, vm, action);
    }

    /** Returns whether another node may create a file in a VM's folder. */
    public static boolean isCopied(String path) {
        return FolderFiles.isCopied(path);
    }
}
