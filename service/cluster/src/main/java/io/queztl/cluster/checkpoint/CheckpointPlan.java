package io.queztl.cluster.checkpoint;

import io.queztl.api.needs.Action;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.cluster.migration.FolderSurvey;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.UnlockedImage;
import io.queztl.node.LocalNode;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.journal.StreamEnd;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * What a checkpoint or backup of one VM consists of. Making a plan only reads.
 *
 * @param spec with paths relative to the restored folder
 * @param contents the unchanging files, by their paths in that folder
 */
public record CheckpointPlan(
        VmSpec spec,
        VmMetadata metadata,
        boolean needsImage,
        Map<String, Stamped> contents,
        List<Item> items,
        List<String> warnings) {
    /** A file, and a text that changes when it is written or replaced. */
    public record Stamped(Path file, String stamp) {
        static Stamped of(Path file) throws IOException {
            return new Stamped(file, StreamEnd.stamp(file));
        }

        void requireUnchanged() throws IOException {
            if (!equals(of(file))) {
                throw new IOException(file + " has changed during the copy");
            }
        }
    }

    /**
     * The file or RBD image that a part is read from.
     *
     * @param overlay whether its backing file is followed
     */
    public record Item(Checkpoint.Target target, String location, boolean overlay) {
        Item(Checkpoint.Target target, Path file, boolean overlay) {
            this(target, file.toString(), overlay);
        }

        Path file() {
            return Path.of(location);
        }

        boolean isInCeph() {
            return Images.remoteFormat(location) == ImageFormat.RBD;
        }
    }

    /** Plans the copy of a VM's local files, for a failover or a backup. */
    public static CheckpointPlan of(LocalNode node, StoredVm vm, Action action) throws IOException {
        FolderSurvey survey = FolderSurvey.of(node, vm, action);
        // A restored VM boots, so it needs neither saved memory nor the order to resume it.
        List<Path> memory = RestoredState.of(vm.folder()).memoryFiles();
        Map<String, Stamped> contents = new TreeMap<>();
        for (Map.Entry<String, Path> file : survey.contents().entrySet()) {
            if (!memory.contains(file.getValue())) {
                contents.put(file.getKey(), Stamped.of(file.getValue()));
            }
        }
        List<Item> items = new ArrayList<>();
        for (Map.Entry<String, Path> file : survey.files().entrySet()) {
            if (isKept(file.getKey(), survey)) {
                items.add(item(file.getKey(), file.getValue(), survey));
            }
        }
        for (String name : DiskVolumes.localNames(survey.spec(), node.home())) {
            Map<String, String> labels = node.volumes().get(name).labels();
            items.add(
                    new Item(
                            new Checkpoint.Target(
                                    Checkpoint.Kind.VOLUME, name, ImageFormat.RAW, null, labels),
                            VolumePaths.disk(node.home(), name),
                            false));
        }
        return new CheckpointPlan(
                survey.spec(),
                survey.metadata().in(Path.of("/")),
                survey.needsImage(),
                contents,
                items.stream().distinct().toList(),
                survey.warnings());
    }

    private static boolean isKept(String name, FolderSurvey survey) {
        return switch (name) {
            case "restored/resume.json", "health.json", Lineage.FILE -> false;
            case "root.qcow2" -> !survey.files().containsKey("restored/root.qcow2");
            default -> true;
        };
    }

    private static Item item(String name, Path file, FolderSurvey survey) throws IOException {
        if (survey.disks().get(name) instanceof FolderSurvey.Disk disk) {
            return new Item(
                    new Checkpoint.Target(
                            Checkpoint.Kind.DISK, name, disk.format(), null, Map.of()),
                    file,
                    disk.overlay());
        }
        if (!name.endsWith(".qcow2")) {
            return new Item(
                    new Checkpoint.Target(
                            Checkpoint.Kind.FILE, name, ImageFormat.RAW, null, Map.of()),
                    file,
                    false);
        }
        // An overlay of the VM's own stays one if its backing file travels, too.
        UnlockedImage.Backing backing = UnlockedImage.backing(file);
        boolean kept = backing != null && survey.contents().containsKey(backingPath(name, backing));
        return new Item(
                new Checkpoint.Target(
                        Checkpoint.Kind.DISK,
                        name,
                        ImageFormat.QCOW2,
                        kept ? backing : null,
                        Map.of()),
                file,
                true);
    }

    /**
     * Returns whether a target from elsewhere stays within its VM, which has these unchanging
     * files.
     */
    public static boolean isValid(Checkpoint.Target target, Set<String> contents) {
        if (target.format().remote()) {
            return false;
        }
        if (target.kind() == Checkpoint.Kind.VOLUME) {
            return VolumePaths.isName(target.name()) && target.backing() == null;
        }
        return FolderSurvey.isCopied(target.name())
                && (target.backing() == null
                        || contents.contains(backingPath(target.name(), target.backing())));
    }

    /** Returns the path of a backing file within the VM's folder, from that of its overlay. */
    private static String backingPath(String overlay, UnlockedImage.Backing backing) {
        return Path.of(overlay).resolveSibling(backing.name()).toString();
    }
}
