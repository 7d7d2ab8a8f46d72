package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.cluster.checkpoint.CheckpointPlan;
import io.queztl.cluster.content.ContentReceiver;
import io.queztl.cluster.content.FileNames;
import io.queztl.cluster.content.GuestPart;
import io.queztl.cluster.migration.FolderSurvey;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.node.VmDamage;
import io.queztl.node.VmRegistry;
import io.queztl.store.backup.DamagedBackupException;
import io.queztl.store.backup.Manifest;
import io.queztl.store.backup.Repository;
import io.queztl.store.backup.StreamReader;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.PartFile;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Creates a stopped VM from a backup. All data is first written to work folders, so damage or a
 * full disk leaves no part of the VM. Nothing that the node has is overwritten.
 */
final class VmRestore implements AutoCloseable {
    private final Node node;
    private final Home home;
    private final Repository repository;
    private final Manifest.Vm backup;
    private final Consumer<String> warnings;
    private final SpecNames spec;
    private final VmStore vms;
    private final VolumeStore volumes;
    private final Map<String, VolumeStore.Draft> drafts = new LinkedHashMap<>();
    private final Path work;
    private final StoredVm staged;

    /** Where the disk of {@code --persist} goes. */
    private @Nullable Path persistent;

    /**
     * @param node reaches the whole cluster
     */
    VmRestore(
            Node node,
            Home home,
            Repository repository,
            Manifest.Vm backup,
            Consumer<String> warnings)
            throws IOException {
        this.node = node;
        this.home = home;
        this.repository = repository;
        this.backup = backup;
        this.warnings = warnings;
        spec = new SpecNames(backup.spec());
        vms = VmStore.of(home);
        volumes = VolumeStore.of(home);
        work = vms.workFolder();
        staged = new StoredVm(VmStore.newId(), null, work);
    }

    /** Returns the id that the VM will have. */
    String id() {
        return staged.id();
    }

    /** Reads and checks all data. */
    void stage() throws IOException {
        for (String path : backup.contents().keySet()) {
            requireValid(FolderSurvey.isCopied(path));
        }
        write(backup.contents(), work);
        for (Manifest.Part part : backup.parts()) {
            write(part);
        }
        for (Manifest.Folder folder : backup.folders()) {
            StreamReader.restoreFolder(
                    repository, folder.data(), draftVolume(folder.name(), folder.labels(), null));
        }
        for (Manifest.Supply supply : backup.supplies()) {
            install(supply);
        }
        Path root = work.resolve(BackupPlan.SHARED_ROOT);
        if (Files.exists(root)) {
            RootDisk.ofVm(root, ImageFormat.RAW, work);
            Files.delete(root);
            warnings.accept("the VM's disks were in Ceph, and are restored as local disks");
        }
        if (spec.read(home).guest().persistentDisk() instanceof String name
                && Files.exists(work.resolve(FolderSurvey.PERSISTENT_DISK))) {
            String free =
                    freeName(
                            "persistent disk",
                            name,
                            each -> Files.exists(RootDisk.persistentFile(each, home)));
            spec.rename(name, free, "guest", "persist");
            persistent = RootDisk.persistentFile(free, home);
        }
        if (!MemberFile.exists(home) && !StoredDefinition.placement(staged).isDefault()) {
            StoredDefinition.placement(staged, PlacementSpec.DEFAULT);
            warnings.accept(
                    "this node is in no cluster, so the VM loses --ha and its rules of placement");
        }
    }

    private static void requireValid(boolean valid) throws IOException {
        if (!valid) {
            throw new DamagedBackupException("it has a file with an invalid name or kind");
        }
    }

    private void write(Map<String, Manifest.Fixed> files, Path folder) throws IOException {
        for (Map.Entry<String, Manifest.Fixed> each : files.entrySet()) {
            requireValid(FileNames.isPlain(each.getKey()));
            Manifest.Fixed fixed = each.getValue();
            Path file = withParents(folder.resolve(each.getKey()));
            DataMap written =
                    PartFile.write(
                            new Checkpoint.Target(
                                    Checkpoint.Kind.FILE,
                                    each.getKey(),
                                    ImageFormat.RAW,
                                    null,
                                    Map.of()),
                            new StreamReader(repository, fixed.data(), fixed.size()),
                            file);
            if (fixed.executable()) {
                Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
            }
            Files.setLastModifiedTime(
                    file, FileTime.from(fixed.content().modifiedNanos(), TimeUnit.NANOSECONDS));
            written.store(file);
        }
    }

    private void write(Manifest.Part part) throws IOException {
        Checkpoint.Target target = part.part().target();
        long size = part.part().size();
        requireValid(CheckpointPlan.isValid(target, backup.contents().keySet()));
        Path file =
                target.kind() == Checkpoint.Kind.VOLUME
                        ? draftVolume(
                                        target.name(),
                                        target.labels(),
                                        new VolumeInfo.Disk(VolumePaths.DISK, size))
                                .resolve(VolumePaths.DISK)
                        : withParents(work.resolve(target.name()));
        PartFile.write(target, new StreamReader(repository, part.data(), size), file);
        DurableFiles.sync(file);
    }

    private static Path withParents(Path file) throws IOException {
        DataFolder.createPrivate(Objects.requireNonNull(file.getParent()));
        return file;
    }

    /** Returns the empty folder of a new volume. */
    private Path draftVolume(
            String name, Map<String, String> labels, VolumeInfo.@Nullable Disk disk)
            throws IOException {
        Set<String> taken = new HashSet<>(drafts.keySet());
        node.volumes().list().forEach(volume -> taken.add(volume.name()));
        node.volumes().elsewhere().forEach(volume -> taken.add(volume.name()));
        if (taken.contains(name)) {
            if (Files.exists(work.resolve(VmDamage.CONTAINER))) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "cannot restore the Docker container '%s': its volume '%s' exists; rename or delete that first."
                                .formatted(backup.name(), name));
            }
            taken.addAll(DiskVolumes.allLocalNames(spec.read(home), home));
        }
        String free = freeName("volume", name, taken::contains);
        spec.rename(name, free, "devices", "volume");
        VolumeStore.Draft draft =
                volumes.draft(
                        new VolumeInfo(
                                free,
                                volumes.folder(free),
                                Instant.now(),
                                labels,
                                null,
                                disk,
                                false,
                                null));
        drafts.put(free, draft);
        return Files.createDirectory(draft.data());
    }

    private String freeName(String kind, String name, Predicate<String> taken) {
        String free = name;
        for (int i = 1; taken.test(free); i++) {
            free = "%.48s-restored-%d".formatted(name, i);
        }
        if (!free.equals(name)) {
            warnings.accept(
                    "%s '%s' exists, so that of the backup is restored as '%s'"
                            .formatted(kind, name, free));
        }
        return free;
    }

    private void install(Manifest.Supply supply) throws IOException {
        requireValid(
                Stream.of(GuestPart.Kind.values())
                        .anyMatch(kind -> kind.name().equals(supply.kind())));
        GuestPart part =
                new GuestPart(
                        GuestPart.Kind.valueOf(supply.kind()), supply.name(), supply.digest());
        ContentReceiver receiver = new ContentReceiver(home);
        String name =
                receiver.find(part) instanceof String known
                        ? known
                        : receiver.adopt(part, folder -> write(supply.files(), folder));
        switch (part.kind()) {
            case OWN_KERNEL -> spec.rename(part.name(), name, "guest", "linux", "kernel");
            case OWN_IMAGE, PULLED_IMAGE -> spec.rename(part.name(), name, "guest", "image");
            case STOCK_KERNEL, FIRMWARE -> {}
        }
    }

    /** Makes what is staged a VM, and returns its name. */
    String publish(String name, VmRegistry registry, Consumer<String> progress)
            throws IOException, InterruptedException {
        VmMetadata metadata = backup.metadata().in(vms.path(id())).wanted(false);
        String description = VmSpecJson.write(spec.read(home), home);
        StoredDefinition.write(staged, metadata, description);
        VmDefinition definition = StoredDefinition.read(staged, home).named(name);
        return registry.run(definition, progress, (_, _) -> create(name, metadata, description));
    }

    /** The VM comes last: it must never start without its data. */
    private String create(String name, VmMetadata metadata, String description) throws IOException {
        for (VolumeStore.Draft draft : drafts.values()) {
            DurableFiles.syncFolder(draft.data());
            draft.publish();
        }
        if (persistent != null) {
            DurableFiles.move(work.resolve(FolderSurvey.PERSISTENT_DISK), withParents(persistent));
            DurableFiles.sync(persistent); // a move to another file system copies
        }
        StoredVm vm =
                vms.create(
                        id(),
                        metadata,
                        description,
                        draft -> {
                            for (String file : Objects.requireNonNull(work.toFile().list())) {
                                Files.move(
                                        work.resolve(file),
                                        draft.folder().resolve(file),
                                        StandardCopyOption.ATOMIC_MOVE);
                            }
                        });
        try {
            return vms.name(vm, name).title();
        } catch (CommandException e) {
            vms.remove(vm);
            throw e;
        }
    }

    @Override
    public void close() {
        drafts.values().forEach(VolumeStore.Draft::close);
        FileTrees.deleteQuietly(work);
    }
}
