package io.queztl.docker.saved;

import io.queztl.api.control.Operation;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.docker.container.Container;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.linux.DurableFiles;
import io.queztl.node.LocalNode;
import io.queztl.store.snapshot.SavedContainer;
import io.queztl.store.transfer.TreeFile;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Writes the folder of a saved container. */
final class Capture {
    private Capture() {}

    /** Returns the shares that are saved with a container: anonymous volumes that only it uses. */
    static List<ShareConfig> ownVolumes(LocalNode node, Container container, VmSpec spec)
            throws DockerException {
        List<String> anonymous = container.anonymousVolumes();
        return spec.devices(ShareConfig.class).stream()
                .filter(share ->
                        share.isVolumeData()
                                && VolumePaths.nameAround(share.folder()) instanceof String name
                                && anonymous.contains(name)
                                && node.volumes().users(name).stream()
                                        .allMatch(container.vm().title()::equals))
                .toList();
    }

    /** Returns the names of a VM's networks. */
    static List<String> networks(VmSpec spec) {
        return spec.networks().stream().map(Membership::network).toList();
    }

    /**
     * Saves a paused VM durably.
     *
     * @param traces for a twin, whose log is saved in place of its id: further files by their
     *     names; else null
     * @param folder must not exist
     */
    static void save(
            LocalNode node,
            StoredVm vm,
            List<ShareConfig> volumes,
            @Nullable Map<String, String> traces,
            Path folder)
            throws IOException {
        node.call(vm.id(), new Operation.Fork(folder.toString()));
        for (int i = 0; i < volumes.size(); i++) {
            TreeFile.write(volumes.get(i).folder(), SavedContainer.volume(folder, i));
        }
        if (traces != null) {
            SavedContainer.writeOutput(vm, folder);
            for (Map.Entry<String, String> each : traces.entrySet()) {
                Files.writeString(folder.resolve(each.getKey()), each.getValue());
            }
        }
        VmSpec spec = VmSpecJson.read(vm.description(), node.home());
        new SavedContainer(
                        traces != null ? null : vm.id(),
                        StoredImages.idOf(vm.folder()),
                        Objects.requireNonNullElse(
                                ((Guest.Image) spec.guest()).hostName(), "localhost"),
                        networks(spec),
                        volumes.stream().map(ShareConfig::tag).toList(),
                        SavedContainer.checksumsOf(folder))
                .write(folder);
        DurableFiles.syncTree(folder);
    }
}
