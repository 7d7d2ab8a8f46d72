package io.queztl.runner.migration;

import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.guests.stock.CloudSeed;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.migration.OfferedDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Creates the files that the disks of an incoming VM are copied into. */
final class TargetDisks {
    private final Home home;
    private final Path vmFolder;
    private final UnaryOperator<Path> paths;
    private final List<Path> created = new ArrayList<>();
    private @Nullable Path temporary;

    /**
     * Creates nothing yet.
     *
     * @param paths maps the source's files to the target's
     */
    TargetDisks(Home home, Path vmFolder, UnaryOperator<Path> paths) {
        this.home = home;
        this.vmFolder = vmFolder;
        this.paths = paths;
    }

    /** Creates the files, and returns the spec with the locations of the temporary ones. */
    VmSpec create(VmSpec spec, List<RunSetup.Disk> plans, List<OfferedDisk> offered)
            throws IOException {
        List<DiskConfig> disks = new ArrayList<>(spec.devices(DiskConfig.class));
        if (plans.size() != disks.size() || offered.size() != disks.size()) {
            throw new IOException(
                    "the source has described another number of disks than it offers");
        }
        for (int i = 0; i < disks.size(); i++) {
            RunSetup.Disk plan = plans.get(i);
            if (plan.origin() == RunSetup.Origin.EXISTING) {
                continue;
            }
            Path file =
                    plan.origin() == RunSetup.Origin.CREATED
                            ? Path.of(disks.get(i).location())
                            : temporary().resolve("disk" + i);
            CloudSeed seed =
                    plan.origin() == RunSetup.Origin.SEED
                            ? TargetSpec.cloudSeed(TargetSpec.booted(spec))
                            : null;
            if (seed == null) {
                create(file, disks.get(i).format(), plan, offered.get(i));
            } else {
                seed.write(file);
            }
            disks.set(i, TargetSpec.at(disks.get(i), file));
        }
        return TargetSpec.withDisks(spec, disks);
    }

    private void create(Path file, ImageFormat format, RunSetup.Disk plan, OfferedDisk offered)
            throws IOException {
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException(
                    "the disk %s exists already; delete or rename it".formatted(file));
        }
        Path backing = plan.backing() == null ? null : paths.apply(Path.of(plan.backing()));
        Path folder = Objects.requireNonNull(file.getParent());
        try {
            DurableFiles.createFolders(folder);
            created.add(file);
            offered.create(file, format, backing, plan.backingFormat());
            if (backing != null && file.startsWith(vmFolder) && backing.startsWith(vmFolder)) {
                // As at the source, so that the folder can be copied.
                Images.rebase(file, folder.relativize(backing).toString());
            }
            Images.record(file, format);
            DurableFiles.syncFolder(folder);
        } catch (IOException e) {
            throw new IOException(
                    "cannot create the disk %s: %s".formatted(file, Reasons.of(e)), e);
        }
    }

    private Path temporary() throws IOException {
        if (temporary == null) {
            temporary = WorkFolder.make(CacheFolder.of(home).folder("runs"), "run-");
        }
        return temporary;
    }

    /** Deletes the temporary files; the machine has opened them. */
    void deleteTemporary() {
        if (temporary != null) {
            FileTrees.deleteQuietly(temporary);
            temporary = null;
        }
    }

    /** Deletes all files, after a migration in which the guest has not run here. */
    void deleteAll() {
        deleteTemporary();
        created.forEach(FileTrees::deleteQuietly);
    }
}
