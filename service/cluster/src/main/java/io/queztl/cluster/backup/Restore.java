package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.access.TokenInfo;
import io.queztl.api.backup.RestoreRequest;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.Failpoints;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.TokenChange;
import io.queztl.store.backup.Repository;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One restore. It plans and refuses first, then writes all data to work folders, and only then
 * creates anything. Nothing that the node has is overwritten.
 */
final class Restore implements AutoCloseable {
    private final Node node;
    private final Home home;
    private final Repository repository;
    private final RestoreRequest request;
    private final BackupChoice choice;
    private final Consumer<String> warnings;
    private final VolumeRestore volumes;
    private final List<VmRestore> vms = new ArrayList<>();

    /**
     * @param node reaches the whole cluster
     */
    Restore(
            Node node,
            Home home,
            Repository repository,
            RestoreRequest request,
            BackupChoice choice,
            Consumer<String> warnings) {
        this.node = node;
        this.home = home;
        this.repository = repository;
        this.request = request;
        this.choice = choice;
        this.warnings = warnings;
        volumes = new VolumeRestore(node, home, repository, request, warnings);
    }

    /** Restores one volume, and returns its name. */
    String volume(String volume, BackupJob job) throws IOException {
        Chosen backup = choice.of(request.backups().getFirst());
        String name = volumes.planAlone(backup, volume);
        requireRoom(0);
        volumes.stage();
        job.beat();
        volumes.publish(List.of(name));
        return name;
    }

    /**
     * Restores the VMs and the configuration that the request selects; returns the VMs by name.
     *
     * @param failures receives a clause for each part of the configuration that is not restored
     */
    List<Restored> vms(
            Members members, BackupJob job, List<String> failures, Consumer<String> progress)
            throws IOException, InterruptedException {
        Cluster cluster = members.cluster();
        Chosen ofCluster = null;
        for (Chosen backup : choice.of(request, cluster != null)) {
            if (backup.manifest().vm() != null) {
                vms.add(new VmRestore(node, home, repository, backup, request, warnings));
            } else if (request.name() != null || (request.suffix() != null && !request.all())) {
                throw CommandException.usage(
                        "the backup of a cluster has no VM to name; leave --name and --suffix out.");
            } else if (ofCluster == null && request.suffix() == null) {
                cluster = members.require();
                ofCluster = backup;
            }
        }
        if (!vms.isEmpty()) {
            members.registry(vms.getFirst().id()).refresh();
        }
        plan(cluster);
        volumes.stage();
        for (VmRestore vm : vms) {
            vm.stage(vms);
        }
        Failpoints.reach(home, "backup-staged");
        job.beat();
        if (ofCluster != null) {
            failures.addAll(apply(ofCluster, members.require(), progress));
        }
        List<String> names = new ArrayList<>();
        for (VmRestore vm : vms) {
            names.add(publish(vm, members, names, progress));
        }
        return vms.stream()
                .map(VmRestore::result)
                .sorted(Comparator.comparing(Restored::name))
                .toList();
    }

    private void plan(@Nullable Cluster cluster) throws IOException, InterruptedException {
        Set<String> names = new HashSet<>();
        ClusterState state = cluster == null || vms.isEmpty() ? null : cluster.store().latest();
        Map<String, String> ids = new HashMap<>();
        vms.forEach(vm -> ids.putIfAbsent(vm.result().backup().manifest().id(), vm.id()));
        long bytes = 0;
        for (VmRestore vm : vms) {
            if (!names.add(vm.name())) {
                throw CommandException.usage(
                        "two of the backups are of VM '%s'; restore one of them with --name."
                                .formatted(vm.name()));
            }
            bytes += vm.plan(volumes, ids);
            if (cluster != null && state != null) {
                state = vm.reserve(state, cluster.self());
            }
        }
        requireRoom(bytes);
    }

    private void requireRoom(long vmBytes) throws IOException {
        Map<FileStore, Long> needed = new HashMap<>();
        needed.put(store(DataFolder.of(home).resolve("vms")), vmBytes);
        needed.merge(store(VolumePaths.root(home)), volumes.bytes(), Long::sum);
        for (Map.Entry<FileStore, Long> each : needed.entrySet()) {
            long free = each.getKey().getUsableSpace();
            // Some file systems in user space report no size at all.
            if (free < each.getValue() && each.getKey().getTotalSpace() > 0) {
                throw new IOException(
                        "it needs %d MiB in %s, where %d MiB are free; free some space"
                                .formatted(
                                        Math.ceilDiv(each.getValue(), 1 << 20),
                                        DataFolder.of(home),
                                        free >> 20));
            }
        }
    }

    private static FileStore store(Path folder) throws IOException {
        return Files.getFileStore(DataFolder.createPrivate(folder));
    }

    private List<String> apply(Chosen backup, Cluster cluster, Consumer<String> progress)
            throws IOException, InterruptedException {
        Configuration configuration = Configuration.decode(backup.manifest().configuration(), home);
        for (Map.Entry<String, TokenInfo> token : configuration.tokens().entrySet()) {
            cluster.store()
                    .commit(new TokenChange.AdoptClientToken(token.getKey(), token.getValue()));
        }
        return configuration.apply(node, progress);
    }

    private String publish(
            VmRestore vm, Members members, List<String> done, Consumer<String> progress)
            throws IOException, InterruptedException {
        try {
            return vm.publish(members.registry(vm.id()), volumes, progress);
        } catch (IOException | CommandException e) {
            if (!done.isEmpty()) {
                warnings.accept("only %s are restored".formatted(String.join(", ", done)));
            }
            throw e;
        }
    }

    @Override
    public void close() {
        volumes.close();
        vms.forEach(VmRestore::close);
    }
}
