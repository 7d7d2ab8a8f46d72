package io.queztl.node;

import io.queztl.api.RestoreOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.oci.ImageStore;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Creates and starts VMs from a saved state. */
final class Cloner {
    private final LocalNode node;
    private final VmRegistry registry;

    Cloner(LocalNode node, VmRegistry registry) {
        this.registry = registry;
        this.node = node;
    }

    /** Starts a VM from the snapshot in a folder, and returns its name. */
    String restore(Path snapshot, RestoreOptions options, Consumer<String> progress)
            throws IOException, InterruptedException {
        SnapshotManifest manifest = SnapshotManifest.read(snapshot, node.home()).with(options);
        if (options.autoRemove()) {
            return runTransient(manifest.restored(snapshot, options.name()), progress);
        }
        VmSpec spec = CloneSpec.restored(manifest.spec(), options.name());
        return runPersistent(VmDefinition.of(spec), snapshot, manifest, null, progress);
    }

    /** Starts a VM whose guest is a {@link Guest.Saved}, and whose disks end with it. */
    String runTransient(VmSpec spec, Consumer<String> progress)
            throws IOException, InterruptedException {
        return node.run(VmDefinition.of(spec).withAutoRemove(true), progress);
    }

    /**
     * Starts a VM that has its own links to the files of the snapshot.
     *
     * @param identity as in {@link RestoredState.Resume}
     */
    String runPersistent(
            VmDefinition definition,
            Path snapshot,
            SnapshotManifest manifest,
            @Nullable String identity,
            Consumer<String> progress)
            throws IOException, InterruptedException {
        Guest guest = definition.spec().guest();
        VmStore.Filling<IOException> filling =
                vm -> {
                    RestoredState state = RestoredState.of(vm.folder());
                    state.create(
                            snapshot,
                            manifest.spec(),
                            guest,
                            new RestoredState.Resume(identity, List.of()));
                    new StoredIdentity(node.home(), vm)
                            .inheritSlots(manifest.spec(), definition.spec());
                    if (guest instanceof Guest.Kernel && !manifest.trusted()) {
                        state.markUntrusted();
                    }
                    if (guest instanceof Guest.Image image) {
                        copyImageMetadata(manifest, image.image(), vm, progress);
                    }
                };
        return registry.run(
                definition, progress, (id, named) -> node.run(named, id, filling, progress));
    }

    /** Gives a VM what it needs of its image to boot. Older snapshots do not have that. */
    void copyImageMetadata(
            SnapshotManifest manifest, String image, StoredVm vm, Consumer<String> progress)
            throws IOException {
        Map<String, String> files =
                manifest.image().isEmpty()
                        ? ImageMetadata.stored(node.home(), image)
                        : manifest.image();
        if (files.isEmpty()) {
            progress.accept(
                    ("queztl: warning: neither the snapshot nor the image store has the settings of image"
                                    + " '%s', so after a stop the VM boots without its entrypoint and"
                                    + " environment; to avoid that, pull the image and restore again.")
                            .formatted(image.replaceAll("\\p{Cc}", "?")));
            ImageStore.writeDefaultMetadata(vm.folder());
            return;
        }
        ImageMetadata.write(files, vm.folder());
        String damage = ImageStore.metadataDamage(vm.folder());
        if (damage != null) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE, "the snapshot cannot be used: %s.".formatted(damage));
        }
    }
}
