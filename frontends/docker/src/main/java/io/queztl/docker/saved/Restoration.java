package io.queztl.docker.saved;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.docker.container.Container;
import io.queztl.guests.oci.RootDisk;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Names;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.snapshot.SavedContainer;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.transfer.TreeFile;
import io.queztl.store.transfer.TreeReceiver;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Puts a saved container's memory, disk and volumes in the place of those of a stopped one. Nothing
 * changes before {@link #commit}, and closing deletes the files that are not in use.
 */
final class Restoration implements AutoCloseable {
    private final StoredVm vm;
    private final VolumeStore store;
    private final RestoredState.Replacement machine;
    private final List<VolumeStore.Draft> drafts = new ArrayList<>();
    private final List<Copy> copies = new ArrayList<>();

    /** The saved files of a volume, in a folder beside it. */
    private record Copy(VolumeInfo volume, Path folder, TreeReceiver files) {}

    /**
     * Unpacks a saved container. {@code volumes} are the target's shares for those that were saved.
     */
    Restoration(Container target, List<ShareConfig> volumes, Path folder) throws IOException {
        vm = target.vm();
        store = VolumeStore.of(target.home());
        VmSpec saved = SnapshotManifest.read(folder, target.home()).spec();
        machine =
                RestoredState.of(vm.folder())
                        .prepare(
                                folder,
                                saved,
                                saved.guest(),
                                new RestoredState.Resume(null, List.of()));
        try {
            for (int i = 0; i < volumes.size(); i++) {
                VolumeInfo volume =
                        store.get(
                                Objects.requireNonNull(
                                        VolumePaths.nameAround(volumes.get(i).folder())));
                drafts.add(store.draft(volume));
                Path data = Files.createDirectory(drafts.getLast().data());
                copies.add(new Copy(volume, data, TreeReceiver.ofTree(data)));
                TreeFile.read(SavedContainer.volume(folder, i), copies.getLast().files);
            }
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Makes the files of the volumes durable, before or after the commit. */
    void sync() throws IOException {
        for (Copy copy : copies) {
            copy.files.sync();
        }
    }

    /**
     * Makes the next start resume. The caller holds the VM's lock. The volumes come first: after a
     * crash in between, the container boots, and finds them as after a power cut.
     */
    void commit() throws IOException {
        int done = 0;
        try {
            for (; done < copies.size(); done++) {
                exchange(copies.get(done));
            }
            machine.commit();
        } catch (IOException | RuntimeException e) {
            for (Copy copy : copies.subList(0, done)) {
                exchange(copy);
            }
            throw e;
        }
    }

    /** Reverts the commit after a start has failed; false if the guest has run meanwhile. */
    boolean revert() throws IOException {
        if (!RestoredState.of(vm.folder()).willResume() || vm.running()) {
            return false;
        }
        try (VmLock _ = VmLock.take(vm)) {
            machine.revert();
            for (Copy copy : copies) {
                exchange(copy);
            }
        }
        return true;
    }

    private void exchange(Copy copy) throws IOException {
        Path data = store.folder(copy.volume.name());
        try (VolumeStore.Held _ = store.hold(copy.volume)) {
            Names.exchange(copy.folder.toString(), data.toString());
            DurableFiles.syncFolder(data.resolveSibling("."));
        } catch (LinuxException e) {
            throw new IOException("cannot replace %s: %s".formatted(data, e.getMessage()), e);
        }
    }

    /** Deletes what the container had instead, now that it has resumed. */
    void resumed() {
        try {
            machine.close();
            RootDisk.deleteSuperseded(vm.folder());
            PendingFiles.done(vm);
        } catch (IOException e) {
            vm.warn(
                    Restoration.class,
                    "cannot delete the files that its snapshot has replaced",
                    e,
                    "they take space until the container is removed");
        }
    }

    @Override
    public void close() {
        copies.forEach(copy -> copy.files.close());
        drafts.forEach(VolumeStore.Draft::close);
        machine.close();
    }
}
