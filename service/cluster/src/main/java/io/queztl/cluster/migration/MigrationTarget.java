package io.queztl.cluster.migration;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationTicket;
import io.queztl.api.control.VmStream;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.spec.VmSpec;
import io.queztl.cluster.content.Download;
import io.queztl.store.transfer.Content;
import io.queztl.store.vm.VmMetadata;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The service that the source's daemon calls on the target of a migration, in this order. */
public interface MigrationTarget {
    /**
     * What a VM needs of its target.
     *
     * @param vm the VM's id
     * @param runner null if the VM is not running
     * @param contents its unchanging files
     * @param otherBytes the disk space of its other files, disks and volumes
     * @param volumes the volumes that are copied
     * @param sharedVolumes volumes that must exist at the target
     * @param sharedPaths folders and files that must exist at the target
     */
    record Offer(
            String vm,
            String name,
            VmSpec spec,
            @Nullable RunnerDescription runner,
            MigrationOptions options,
            List<Content> contents,
            long otherBytes,
            List<String> volumes,
            List<String> sharedVolumes,
            List<String> sharedPaths,
            @Nullable String persistentDisk) {}

    /**
     * Where the target will have a VM's files.
     *
     * @param persistentDisk null if the VM has none
     */
    record Destination(Path folder, @Nullable Path persistentDisk) {}

    /**
     * The VM's folder at the target.
     *
     * @param contents files that the target has received, by their paths in the folder
     * @param volumes the labels of each volume that is copied
     * @param volumesCreated backups identify a volume by this date; null from an earlier version
     */
    record Arrival(
            String name,
            VmSpec spec,
            VmMetadata metadata,
            Map<String, Content> contents,
            Map<String, Map<String, String>> volumes,
            @Nullable String persistentDisk,
            @Nullable Map<String, Instant> volumesCreated) {}

    /** Checks that the node can take a VM, and changes nothing. */
    Destination check(Offer offer) throws IOException, InterruptedException;

    /** Creates the VM's folder, as arriving, and its empty volumes. */
    void create(Migration migration, Arrival arrival) throws IOException, InterruptedException;

    /** Opens a {@link Download} into that folder. */
    VmStream files(Migration migration) throws IOException, InterruptedException;

    /** Opens a {@link Download} into a volume of a stopped VM. */
    VmStream volume(Migration migration, String name) throws IOException, InterruptedException;

    /** Takes over a stopped VM, whose files are complete. */
    void accept(Migration migration) throws IOException, InterruptedException;

    /**
     * Starts the runner that a running VM migrates into, and returns its port.
     *
     * @param paths where the files that the guest has open are at the target
     */
    int receive(Migration migration, MigrationTicket ticket, Map<String, String> paths)
            throws IOException, InterruptedException;

    /** Commits the migration if the VM has arrived, and else aborts it. */
    void conclude(Migration migration) throws IOException, InterruptedException;
}
