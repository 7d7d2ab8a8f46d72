package io.queztl.cluster.view;

import io.queztl.api.Node;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.VolumeChange;
import io.queztl.cluster.storage.CephImages;
import io.queztl.cluster.storage.RbdVolumes;
import io.queztl.cluster.storage.VolumeMirror;
import io.queztl.images.disk.RbdName;
import io.queztl.store.volume.VolumeStore;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The volumes of a member's daemon: those of this node, and the cluster's on RBD. */
final class ClusterVolumes implements VolumeService {
    private static final int POLL_MILLIS = 20;

    private final Cluster cluster;
    private final VolumeService local;
    private final RbdVolumes shared;
    private final VolumeMirror mirror;

    @FunctionalInterface
    private interface Work<T> {
        T run() throws InterruptedException;
    }

    ClusterVolumes(Cluster cluster, RbdVolumes shared, VolumeMirror mirror) {
        this.cluster = cluster;
        this.shared = shared;
        this.mirror = mirror;
        local = cluster.local().volumes();
    }

    private static <T> T waiting(Work<T> work) {
        try {
            return work.run();
        } catch (InterruptedException e) {
            throw ClusterNode.interrupted(e);
        }
    }

    private VolumeService of(String node) {
        return cluster.peers().service(node, Node.class).volumes();
    }

    @Override
    public VolumeInfo create(String name, Map<String, String> labels) {
        return local.create(name, labels);
    }

    @Override
    public VolumeInfo createOnFolder(String name, Map<String, String> labels, Path folder) {
        return local.createOnFolder(name, labels, folder);
    }

    @Override
    public VolumeInfo createDisk(String name, Map<String, String> labels, long bytes) {
        VolumeStore.checkName(name);
        VolumeInfo.Disk.checkSize(bytes);
        return waiting(() -> {
            // The setting decides where the data goes, so an outdated copy of it will not do.
            RbdName pool = CephImages.pool(cluster.store().latest());
            mirror.update();
            if (pool == null || local.find(name) != null) {
                return local.createDisk(name, labels, bytes);
            }
            requireFreeElsewhere(name);
            shared.create(pool, name, labels, bytes);
            awaitMirrors(name);
            return local.get(name);
        });
    }

    private void requireFreeElsewhere(String name) throws InterruptedException {
        Survey.ask(
                        cluster,
                        Survey.others(cluster),
                        node ->
                                of(node).find(name) instanceof VolumeInfo volume
                                        && !volume.shared())
                .forEach((node, taken) -> {
                    if (taken) {
                        throw new CommandException(
                                ErrorCode.CONFLICT,
                                "node '%s' has a volume '%s' of its own; choose another name."
                                        .formatted(node, name));
                    }
                });
    }

    /** Gives the members a moment to follow a change, so that the user's next command sees it. */
    private void awaitMirrors(String name) throws InterruptedException {
        mirror.update();
        VolumeInfo.Disk expected = sharedDisk(local.find(name));
        Survey.start(
                        Survey.others(cluster),
                        _ -> cluster.scaled(Survey.SHORT),
                        node -> {
                            while (!Objects.equals(sharedDisk(of(node).find(name)), expected)) {
                                Thread.sleep(POLL_MILLIS);
                            }
                            return node;
                        })
                .answers();
    }

    private static VolumeInfo.@Nullable Disk sharedDisk(@Nullable VolumeInfo volume) {
        return volume != null && volume.shared() ? volume.disk() : null;
    }

    @Override
    public VolumeInfo resize(String name, long bytes) {
        if (!(sharedDisk(local.find(name)) instanceof VolumeInfo.Disk disk)) {
            return local.resize(name, bytes);
        }
        return waiting(() -> {
            shared.resize(name, disk, bytes);
            awaitMirrors(name);
            return local.get(name);
        });
    }

    @Override
    public List<VolumeInfo> list() {
        return local.list();
    }

    @Override
    public @Nullable VolumeInfo find(String name) {
        return local.find(name);
    }

    @Override
    public VolumeInfo get(String name) {
        return local.get(name);
    }

    @Override
    public List<String> users(String name) {
        return sharedDisk(local.find(name)) instanceof VolumeInfo.Disk disk
                ? List.copyOf(waiting(() -> usage(name, disk)).users())
                : local.users(name);
    }

    /**
     * @param complete whether all members have answered
     */
    private record Usage(SortedSet<String> users, boolean complete) {}

    /** The members also know their VMs that have no record. */
    private Usage usage(String name, VolumeInfo.Disk disk) throws InterruptedException {
        Set<String> members = cluster.store().latest().members().keySet();
        Map<String, List<String>> answers =
                Survey.ask(
                        cluster,
                        members,
                        node -> {
                            cluster.peers()
                                    .service(node, VmOwner.class)
                                    .reconcile(); // drops the records of deleted VMs
                            return sharedDisk(of(node).find(name)) == null
                                    ? List.of()
                                    : of(node).users(name);
                        });
        SortedSet<String> users =
                new TreeSet<>(VolumeChange.users(cluster.store().latest(), disk.location()));
        answers.values().forEach(users::addAll);
        return new Usage(users, answers.size() == members.size());
    }

    /** A volume on RBD is unused only if every member says so. */
    @Override
    public List<VolumeInfo> unused() {
        List<VolumeInfo> unused = new ArrayList<>(local.unused());
        for (VolumeInfo volume : local.list()) {
            if (sharedDisk(volume) instanceof VolumeInfo.Disk disk) {
                Usage usage = waiting(() -> usage(volume.name(), disk));
                if (usage.complete() && usage.users().isEmpty()) {
                    unused.add(volume);
                }
            }
        }
        unused.sort(Comparator.comparing(VolumeInfo::name));
        return unused;
    }

    @Override
    public void remove(String name) {
        if (!(sharedDisk(local.find(name)) instanceof VolumeInfo.Disk disk)) {
            local.remove(name);
            return;
        }
        waiting(() -> {
            Set<String> users = usage(name, disk).users();
            if (!users.isEmpty()) {
                throw VolumeChange.inUse(name, users);
            }
            cluster.store()
                    .commit(new VolumeChange.RemoveVolume(name, disk.location(), cluster.self()));
            awaitMirrors(name);
            return name;
        });
    }
}
