package io.queztl.runner.migration;

import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.Guest;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.migration.DiskTransfer;
import io.queztl.vmm.migration.MigrationDisk;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Decides how each disk of a running VM reaches the target of a migration. */
final class SourceDisks {
    /** The folder within a VM's that holds its copies of the user's files. */
    private static final String ATTACHED = "attached";

    /**
     * One disk.
     *
     * @param config with an absolute location
     * @param backing the file that it is an overlay of, or null
     * @param deep whether that file is an overlay, too
     */
    private record Disk(
            DiskConfig config,
            @Nullable Path backing,
            @Nullable ImageFormat backingFormat,
            boolean deep) {
        boolean remote() {
            return config.format().remote();
        }

        Path file() {
            return Path.of(config.location());
        }

        boolean deleted() {
            return !remote() && !Files.exists(file());
        }
    }

    private final StoredVm vm;
    private final Path folder;
    private final boolean seeded;
    private final List<Disk> disks = new ArrayList<>();

    /**
     * Looks at the disks of a machine.
     *
     * @param guest what it has booted
     */
    SourceDisks(VirtualMachine machine, Guest guest, StoredVm vm) {
        this.vm = vm;
        folder = vm.folder();
        seeded = TargetSpec.cloudSeed(guest) != null;
        for (MigrationDisk disk : MigrationDisk.of(machine)) {
            disks.add(
                    disks.isEmpty() && isSharedRoot(guest, disk.config())
                            ? ownRoot(disk)
                            : absolute(disk));
        }
    }

    /** A pool's VM has opened its root disk under another name. */
    private boolean isSharedRoot(Guest guest, DiskConfig first) {
        return guest instanceof Guest.Image image
                && image.persist() == null
                && !first.format().remote()
                && !Path.of(first.location()).startsWith(folder)
                && RootDisk.hasDisk(folder);
    }

    private Disk ownRoot(MigrationDisk disk) {
        return new Disk(
                disk.config().overlaid(RootDisk.existing(folder).location()),
                RootDisk.backing(folder),
                RootDisk.formatOf(RootDisk.backing(folder)),
                false);
    }

    private static Disk absolute(MigrationDisk disk) {
        DiskConfig config = disk.config();
        if (!config.format().remote()) {
            config = TargetSpec.at(config, Path.of(config.location()).toAbsolutePath());
        }
        List<Path> chain = disk.backingFiles();
        return chain.isEmpty()
                ? new Disk(config, null, null, false)
                : new Disk(
                        config,
                        chain.getFirst().toAbsolutePath(),
                        disk.backingFormat(),
                        chain.size() > 1);
    }

    /** Returns the disks with the locations that the target receives. */
    List<DiskConfig> configs() {
        return disks.stream().map(Disk::config).toList();
    }

    private boolean isOwn(Path file) {
        return file.startsWith(folder) && !file.startsWith(folder.resolve(ATTACHED));
    }

    /** Such a file is handed over, like a disk on a server. */
    private boolean isShared(Disk disk) {
        return !disk.config().readOnly()
                && !disk.deleted()
                && !DiskVolumes.isVolume(disk.config())
                && StoredDefinition.sharesDisk(vm, disk.file());
    }

    private RunSetup.Origin origin(Disk disk, boolean sameNode) {
        if (disk.deleted()) {
            return disk.backing() == null ? RunSetup.Origin.SEED : RunSetup.Origin.TEMPORARY;
        }
        return sameNode || disk.remote() || disk.config().readOnly() || isShared(disk)
                ? RunSetup.Origin.EXISTING
                : RunSetup.Origin.CREATED;
    }

    /** A user's disk is flattened, so that its backing files need not exist at the target. */
    private boolean staysOverlay(Disk disk) {
        return disk.backing() != null && (disk.deleted() || isOwn(disk.file()));
    }

    /** Returns what the target is to do about each disk. */
    List<RunSetup.Disk> setup(boolean sameNode) {
        List<RunSetup.Disk> all = new ArrayList<>();
        for (Disk disk : disks) {
            RunSetup.Origin origin = origin(disk, sameNode);
            all.add(
                    staysOverlay(disk)
                            ? new RunSetup.Disk(
                                    origin, String.valueOf(disk.backing()), disk.backingFormat())
                            : new RunSetup.Disk(origin, null, null));
        }
        return all;
    }

    /** Returns what the stream is to do about each disk. */
    List<DiskTransfer> transfers(boolean sameNode) {
        List<DiskTransfer> all = new ArrayList<>();
        for (Disk disk : disks) {
            if (disk.config().readOnly()) {
                all.add(DiskTransfer.NONE);
            } else if (origin(disk, sameNode) == RunSetup.Origin.EXISTING) {
                all.add(DiskTransfer.HAND_OVER);
            } else {
                all.add(staysOverlay(disk) ? DiskTransfer.OVER_BACKING : DiskTransfer.WHOLE);
            }
        }
        return all;
    }

    /** Adds what the disks need from the nodes. */
    void addTo(HostNeeds needs) {
        for (Disk disk : disks) {
            String location = disk.config().location();
            Path backing = disk.backing();
            boolean readOnly = disk.config().readOnly();
            if (disk.remote() || isShared(disk)) {
                continue;
            }
            if (disk.deleted()) {
                if (backing == null ? !(seeded && readOnly) : !Files.exists(backing)) {
                    needs.obstacles()
                            .add("the deleted disk " + Objects.toString(backing, location));
                }
            } else if (!isOwn(disk.file())) {
                (readOnly ? needs.files() : needs.disks()).add(location);
                if (readOnly && backing != null) {
                    needs.ties().add("the backing file " + backing);
                }
            } else if (!readOnly) {
                needs.streamed().add(folder.relativize(disk.file()).toString());
            }
            if (backing != null && staysOverlay(disk) && !isOwn(backing)) {
                if (disk.deleted() && !disk.deep()) {
                    needs.files().add(backing.toString());
                } else {
                    needs.ties().add("the backing file " + backing);
                }
            }
        }
    }
}
