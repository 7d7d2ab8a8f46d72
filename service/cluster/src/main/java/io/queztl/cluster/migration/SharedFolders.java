package io.queztl.cluster.migration;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Decides about the folders that a VM has mounted. A volume that only this VM uses is copied. Any
 * other folder ties the VM to its node, unless the user declares it shared between the nodes.
 */
final class SharedFolders {
    private final List<String> declared;
    private final Map<String, VolumeInfo> copied = new TreeMap<>();
    private final List<String> volumes = new ArrayList<>();
    private final List<String> paths = new ArrayList<>();

    /**
     * @param declared see {@link MigrationOptions#shared}
     */
    SharedFolders(List<String> declared) {
        this.declared = declared;
    }

    /** Returns whether an absolute path is declared shared, and if so requires it of the target. */
    boolean covers(Path path) {
        boolean shared =
                declared.stream().anyMatch(each -> each.startsWith("/") && path.startsWith(each));
        if (shared) {
            paths.add(path.toString());
        }
        return shared;
    }

    /** Requires an absolute path of the target. */
    void require(Path path) {
        paths.add(path.toString());
    }

    /**
     * Adds a share whose folder is absolute.
     *
     * @throws CommandException if it ties the VM
     */
    void add(LocalNode node, StoredVm vm, ShareConfig share) {
        String name = VolumePaths.nameAround(share.folder());
        if (name == null || !VolumePaths.folder(node.home(), name).equals(share.folder())) {
            if (!covers(share.folder())) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "it has mounted %1$s of its host; if both nodes have that same storage there, add '--shared %1$s'."
                                .formatted(share.folder()));
            }
        } else if (declared.contains(name)) {
            volumes.add(name);
        } else if (VolumeStore.boundFolder(share.folder()) instanceof Path bound) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "its volume '%1$s' is the folder %2$s of its host; if the volume is the same storage on both nodes, add '--shared %1$s'."
                            .formatted(name, bound));
        } else {
            VolumeInfo volume = node.volumes().get(name);
            List<String> others = otherUsers(node, vm, volume);
            if (!others.isEmpty()) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "its volume '%1$s' is also used by %2$s; if the volume is the same storage on both nodes, add '--shared %1$s'."
                                .formatted(name, String.join(", ", others)));
            }
            copied.put(name, volume);
        }
    }

    /**
     * Adds a local disk volume, which is always copied.
     *
     * @throws CommandException if another VM uses it, too
     */
    void addDisk(LocalNode node, StoredVm vm, String name) {
        if (declared.contains(name)) {
            throw CommandException.usage(
                    "its disk volume '%s' cannot be shared between nodes; leave '--shared %1$s' out."
                            .formatted(name));
        }
        VolumeInfo volume = node.volumes().get(name);
        List<String> others = otherUsers(node, vm, volume);
        if (!others.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "its disk volume '%s' is also used by %s; delete one of the VMs."
                            .formatted(name, String.join(", ", others)));
        }
        copied.put(name, volume);
    }

    private static List<String> otherUsers(LocalNode node, StoredVm vm, VolumeInfo volume) {
        List<String> others = new ArrayList<>(node.volumes().users(volume.name()));
        others.remove(vm.title());
        if (others.isEmpty()
                && VolumeStore.of(node.home()).holders(volume) > (vm.running() ? 1 : 0)) {
            others.add("a running VM");
        }
        return others;
    }

    /** Returns the volumes that are copied, by name. */
    Map<String, VolumeInfo> copied() {
        return copied;
    }

    List<String> sharedVolumes() {
        return volumes;
    }

    List<String> sharedPaths() {
        return paths;
    }
}
