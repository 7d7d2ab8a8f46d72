package io.queztl.node;

import io.queztl.api.ForkOptions;
import io.queztl.api.StopOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.devices.net.user.PortForward;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.linux.Reasons;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.VerifiedMachines;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Returns a persistent VM to the state of a snapshot. Everything that can be checked or prepared
 * comes before the VM is stopped, so a refused rollback leaves it running.
 */
final class Rollback {
    private final LocalNode node;
    private final Path snapshot;
    private final SnapshotManifest manifest;
    private final StoredVm vm;
    private final VmDefinition definition;

    Rollback(LocalNode node, Path snapshot, String name) {
        this.node = node;
        this.snapshot = snapshot;
        manifest = SnapshotManifest.read(snapshot, node.home());
        String id = node.resolve(name).id();
        if (id == null) {
            throw refused(name, "the VM is not persistent; restore the snapshot as a new VM");
        }
        vm = node.store().get(id);
        definition = StoredDefinition.read(vm, node.home());
    }

    /** Returns the VM's name. */
    String run(boolean fromOtherVm, Consumer<String> progress)
            throws IOException, InterruptedException {
        check(fromOtherVm);
        try {
            VerifiedMachines.requireWhole(snapshot, node.home());
        } catch (VmException e) {
            throw new CommandException(ErrorCode.BAD_IMAGE, String.valueOf(e.getMessage()), e);
        }
        RestoredState state = RestoredState.of(vm.folder());
        List<String> replaced = externalDisks(definition.spec(), state);
        Guest guest = definition.spec().guest();
        try (RestoredState.Replacement next =
                state.prepare(snapshot, manifest.spec(), guest, resume())) {
            if (guest instanceof Guest.Image image && ImageMetadata.ofVm(vm.folder()).isEmpty()) {
                // The VM has never run.
                new Cloner(node, VmRegistry.NONE)
                        .copyImageMetadata(manifest, image.image(), vm, progress);
            }
            new StoredIdentity(node.home(), vm).record();
            node.stop(vm.id(), StopOptions.DISCARD);
            try (VmLock _ = VmLock.take(vm)) {
                next.commit();
                RootDisk.deleteSuperseded(vm.folder());
                PendingFiles.done(vm);
            }
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot roll back VM '%s': %s.".formatted(vm.title(), Reasons.of(e)),
                    e);
        }
        for (String disk : replaced) {
            progress.accept(
                    "queztl: warning: disk '%s' is left unchanged; from now on VM '%s' uses its own copy from the snapshot."
                            .formatted(disk, vm.title()));
        }
        node.start(vm.id(), progress);
        return vm.title();
    }

    private void check(boolean fromOtherVm) {
        if (obstacle(node.home(), definition.spec()) instanceof String why) {
            throw refused(vm.title(), why + "; restore the snapshot as a new VM");
        }
        String mismatch = CloneSpec.mismatch(definition.spec(), manifest.spec());
        if (mismatch == null && hasAnotherImage()) {
            mismatch = "it has another version of the image";
        }
        if (mismatch != null) {
            throw refused(
                    vm.title(),
                    "snapshot '%s' does not fit, because %s; restore it as a new VM"
                            .formatted(snapshot.getFileName(), mismatch));
        }
        if (!fromOtherVm && !manifest.isOf(vm)) {
            throw refused(
                    vm.title(),
                    "snapshot '%s' was taken of another VM, then named '%s'; to replace this VM's data by that VM's, add --from-other-vm"
                            .formatted(snapshot.getFileName(), manifest.vm()));
        }
        // The VM's present disks are about to be deleted, so the replacement must be intact.
        List<String> faults = SnapshotManifest.faults(snapshot, node.home());
        if (!faults.isEmpty()) {
            throw new CommandException(ErrorCode.BAD_IMAGE, faults.getFirst());
        }
    }

    /** Returns why a VM cannot be rolled back to any snapshot; null if it can. */
    static @Nullable String obstacle(Home home, VmSpec spec) {
        if (SharedRoot.of(spec) != null) {
            return "its root disk is on RBD";
        }
        for (DiskConfig disk : spec.devices(DiskConfig.class)) {
            if (!disk.readOnly() && DiskVolumes.name(disk, home) instanceof String name) {
                return "its disk volume '%s' is not rolled back with it".formatted(name);
            }
            if (!disk.readOnly() && disk.format() == ImageFormat.RBD) {
                return "it writes a disk on RBD";
            }
        }
        return null;
    }

    /** A {@code --persist} disk stays the same when a newer image is pulled. */
    private boolean hasAnotherImage() {
        String saved = ImageMetadata.digest(manifest.image());
        String own = ImageMetadata.digest(ImageMetadata.ofVm(vm.folder()));
        return definition.spec().guest() instanceof Guest.Image image
                && image.persist() == null
                && saved != null
                && own != null
                && !saved.equals(own);
    }

    private RestoredState.Resume resume() {
        // A fork keeps its identity when it returns to a snapshot of its parent or of a sibling.
        boolean foreign = definition.labels().containsKey(ForkOptions.LABEL) && !manifest.isOf(vm);
        List<String> ports = new ArrayList<>();
        VmInfo info = node.get(vm.id());
        if (info.ports() != null) {
            info.ports().forEach(port -> ports.add(port.replace("->", ":")));
        } else {
            for (PortForward port : PublishedPorts.of(manifest.spec().devices())) {
                ports.add(port.guestPort() + (port.udp() ? "/udp" : ""));
            }
        }
        return new RestoredState.Resume(foreign ? vm.title() : null, ports, true);
    }

    /** Lists the user's disks that the VM has written so far. */
    private static List<String> externalDisks(VmSpec spec, RestoredState state) {
        List<String> disks = new ArrayList<>();
        String persist =
                switch (spec.guest()) {
                    case Guest.Image image -> image.persist();
                    case Guest.Debian debian -> debian.persist();
                    case Guest.Distro distro -> distro.persist();
                    default -> null;
                };
        if (persist != null && !state.exists()) {
            disks.add(persist);
        }
        for (DiskConfig disk : spec.devices(DiskConfig.class)) {
            if (RestoredState.isReplaced(disk) && !state.hasOverlay(disk)) {
                disks.add(disk.location());
            }
        }
        return disks;
    }

    private static CommandException refused(String vm, String reason) {
        return new CommandException(
                ErrorCode.CONFLICT, "cannot roll back VM '%s': %s.".formatted(vm, reason));
    }
}
