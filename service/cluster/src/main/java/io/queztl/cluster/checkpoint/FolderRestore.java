package io.queztl.cluster.checkpoint;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.cluster.content.ContentReceiver;
import io.queztl.cluster.migration.FolderSurvey;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.DiskUnits;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.CheckpointCopy;
import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.checkpoint.PartFile;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Creates a VM's folder from a checkpoint. The folder appears in one step, as {@code ARRIVING},
 * with each disk volume in {@code .restoring/NAME/disk}. Those are then moved into place, and the
 * folder becomes {@code HERE}. A later call continues after a crash.
 */
final class FolderRestore {
    private static final String STAGE = ".restoring";
    private static final String DISK = "disk";
    private static final String LABELS = "labels.json";

    private final Home home;
    private final VmStore vms;
    private final VolumeStore volumes;

    FolderRestore(Home home) {
        this.home = home;
        vms = VmStore.of(home);
        volumes = VolumeStore.of(home);
    }

    /** Refuses a checkpoint that could not be restored, or that names files outside its VM. */
    static void check(Checkpoint checkpoint, Home home) {
        spec(checkpoint, home);
        boolean valid = checkpoint.contents().keySet().stream().allMatch(FolderSurvey::isCopied);
        for (Checkpoint.Part part : checkpoint.parts()) {
            valid &= CheckpointPlan.isValid(part.target(), checkpoint.contents().keySet());
        }
        if (!valid) {
            throw CommandException.usage(
                    "the checkpoint has a file with an invalid name or format.");
        }
    }

    static VmSpec spec(Checkpoint checkpoint, Home home) {
        try {
            if (Json.parse(checkpoint.spec()) instanceof Map<?, ?> members) {
                return VmSpecJson.read(members, "the checkpoint", home);
            }
        } catch (Json.SyntaxException e) {
            Log.debug(FolderRestore.class, "the description in a checkpoint", e);
        }
        throw CommandException.usage("the checkpoint has an invalid description of its VM.");
    }

    static boolean isUnfinished(StoredVm vm) {
        return Files.isDirectory(vm.folder().resolve(STAGE))
                && vm.place().state() == Place.State.ARRIVING;
    }

    List<StoredVm> unfinished() {
        return vms.folders().stream().filter(FolderRestore::isUnfinished).toList();
    }

    /**
     * Continues an earlier restore of the same epoch.
     *
     * @return false if there was none
     * @throws CommandException if the node has another folder of the VM
     */
    boolean resume(String id, String name, long epoch) throws IOException {
        StoredVm vm = vms.folder(id);
        if (vm == null) {
            return false;
        }
        Place place = vm.place();
        if (isUnfinished(vm) && place.epoch() < epoch) {
            discard(vm);
            return false;
        }
        if (place.epoch() != epoch || !isUnfinished(vm) && !vm.isHere()) {
            throw conflict("this node has another copy of the VM in %s", vm.folder());
        }
        if (isUnfinished(vm)) {
            finish(vm, name);
        }
        return true;
    }

    private static CommandException conflict(String format, Object what) {
        return new CommandException(
                ErrorCode.CONFLICT, "cannot restore the VM: " + format.formatted(what) + ".");
    }

    /** Creates the stopped VM. The content store has the checkpoint's unchanging files. */
    void create(String id, String name, long epoch, Checkpoint checkpoint, CheckpointCopy copy)
            throws IOException {
        if (vms.hasFolderNamed(name)) {
            throw conflict("this node has another VM '%s'; rename it", name);
        }
        for (Checkpoint.Part part : checkpoint.parts()) {
            if (part.target().kind() == Checkpoint.Kind.VOLUME
                    && volumes.find(part.target().name()) != null) {
                throw conflict(
                        "this node has a volume '%s' of its own; delete it", part.target().name());
            }
        }
        StoredVm vm =
                vms.create(
                        id,
                        checkpoint.metadata().in(vms.path(id)),
                        checkpoint.spec(),
                        draft -> {
                            draft.place(new Place(epoch, Place.State.ARRIVING, null));
                            Files.createDirectory(draft.folder().resolve(STAGE));
                            fill(draft, checkpoint, copy);
                        });
        finish(vm, name);
    }

    private void fill(StoredVm draft, Checkpoint checkpoint, CheckpointCopy copy)
            throws IOException {
        new ContentReceiver(home).place(checkpoint.contents(), draft.folder());
        for (Checkpoint.Part part : checkpoint.parts()) {
            write(part.target(), copy.read(checkpoint.sequence(), part), draft);
        }
        if (checkpoint.journal() instanceof Checkpoint.Mark mark) {
            replay(draft, checkpoint, mark, copy);
        }
        if (checkpoint.lineage() instanceof Lineage lineage) {
            lineage.write(draft);
        }
    }

    /** Skips the changes to disks that are no parts: temporary ones, and shared files. */
    private static void replay(
            StoredVm draft, Checkpoint checkpoint, Checkpoint.Mark mark, CheckpointCopy copy)
            throws IOException {
        Map<Integer, DiskImage> disks = new HashMap<>();
        try {
            for (Checkpoint.Part part : checkpoint.parts()) {
                if (mark.disks().get(part.target().key()) instanceof Integer number
                        && !disks.containsKey(number)) {
                    disks.put(number, PartFile.open(part.target(), file(part.target(), draft)));
                }
            }
            copy.replay(
                    checkpoint,
                    (_, change) -> {
                        if (disks.get(change.disk()) instanceof DiskImage disk) {
                            change.applyTo(disk);
                        }
                    });
            for (DiskImage disk : disks.values()) {
                disk.flush();
            }
        } finally {
            for (DiskImage disk : disks.values()) {
                try {
                    disk.close();
                } catch (IOException e) {
                    Log.debug(
                            FolderRestore.class, "closing a disk that is flushed, or given up", e);
                }
            }
        }
    }

    private static Path file(Checkpoint.Target target, StoredVm draft) {
        return target.kind() == Checkpoint.Kind.VOLUME
                ? stage(draft, target.name())
                : draft.folder().resolve(target.name());
    }

    /** Builds a folder among the copies that are set aside, with its volumes beside it. */
    AsideStore.Copy setAside(String id, Checkpoint checkpoint, CheckpointCopy copy)
            throws IOException {
        return AsideStore.of(home)
                .create(
                        new AsideStore.Origin(
                                id,
                                checkpoint.name(),
                                checkpoint.epoch(),
                                Instant.now(),
                                "the VM has continued without what this node's checkpoint of it had"),
                        checkpoint.metadata().in(vms.path(id)),
                        checkpoint.spec(),
                        (draft, own) -> {
                            fill(draft, checkpoint, copy);
                            for (String volume : stagedVolumes(draft)) {
                                Path file = stage(draft, volume);
                                own.createForDisk(volume, labels(file));
                                Files.move(file, own.folder(volume).resolve(VolumePaths.DISK));
                            }
                            FileTrees.deleteQuietly(draft.folder().resolve(STAGE));
                        });
    }

    private static Path stage(StoredVm vm, String volume) {
        return vm.folder().resolve(STAGE).resolve(volume).resolve(DISK);
    }

    private static Map<String, String> labels(Path staged) throws IOException {
        return VmFile.read(staged.resolveSibling(LABELS), Checkpoint.Target.class).labels();
    }

    private static List<String> stagedVolumes(StoredVm vm) {
        String[] names = vm.folder().resolve(STAGE).toFile().list();
        return names == null ? List.of() : List.of(names);
    }

    private static void write(Checkpoint.Target target, DiskUnits units, StoredVm draft)
            throws IOException {
        Path file = file(target, draft);
        Files.createDirectories(Objects.requireNonNull(file.getParent()));
        if (target.kind() == Checkpoint.Kind.VOLUME) {
            VmFile.write(file.resolveSibling(LABELS), target);
        }
        PartFile.write(target, units, file);
    }

    private void finish(StoredVm vm, String name) throws IOException {
        for (String volume : stagedVolumes(vm)) {
            Path file = stage(vm, volume);
            if (Files.exists(file)) { // or it was moved before a crash
                volumes.createForDisk(volume, labels(file));
                DurableFiles.move(file, VolumePaths.disk(home, volume));
            }
            DurableFiles.sync(
                    VolumePaths.disk(home, volume)); // a move to another file system copies
        }
        vms.adopt(vm, name);
        vm.place(vm.place().with(Place.State.HERE));
        FileTrees.deleteQuietly(vm.folder().resolve(STAGE));
    }

    /**
     * Deletes an unfinished folder, and the volumes that it has created. No guest has used them.
     */
    void discard(StoredVm vm) throws IOException {
        for (String name : stagedVolumes(vm)) {
            // The volume is another's if both it and the stage have a disk.
            boolean ours =
                    !Files.exists(stage(vm, name)) || !Files.exists(VolumePaths.disk(home, name));
            if (ours
                    && volumes.find(name) instanceof VolumeInfo volume
                    && volume.disk() instanceof VolumeInfo.Disk disk
                    && !disk.shared()) {
                volumes.remove(volume);
            }
        }
        vms.discard(vm);
    }
}
