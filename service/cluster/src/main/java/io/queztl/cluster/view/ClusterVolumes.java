package io.queztl.cluster.view;

import static io.queztl.cluster.view.VolumeDirectory.node;

import io.queztl.api.Node;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.content.DataPeer;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.VolumeChange;
import io.queztl.cluster.storage.CephImages;
import io.queztl.cluster.storage.RbdVolumes;
import io.queztl.cluster.storage.VolumeMirror;
import io.queztl.images.disk.RbdName;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The volumes of a member's daemon: those of all members, and the cluster's on RBD. */
final class ClusterVolumes implements VolumeService {
    private static final int POLL_MILLIS = 20;

    private final Cluster cluster;
    private final VolumeService local;
    private final RbdVolumes shared;
    private final VolumeMirror mirror;
    private final VolumeDirectory directory;

    /** Containers that share a volume ask for it at the same time. */
    private final ReentrantLock moving = new ReentrantLock();

    @FunctionalInterface
    private interface Work<T> {
        T run() throws InterruptedException;
    }

    ClusterVolumes(
            Cluster cluster, RbdVolumes shared, VolumeMirror mirror, VolumeDirectory directory) {
        this.directory = directory;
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
        VolumeStore.checkName(name);
        return !VolumeDirectory.isRandom(name) && locate(name) instanceof VolumeInfo known
                ? known
                : local.create(name, labels);
    }

    /** Returns another member's volume, unless this node has one of that name. */
    private @Nullable VolumeInfo remote(String name) {
        try {
            return local.find(name) != null ? null : directory.find(name);
        } catch (InterruptedException e) {
            throw ClusterNode.interrupted(e);
        }
    }

    @Override
    public @Nullable VolumeInfo locate(String name) {
        return remote(name) instanceof VolumeInfo volume ? volume : local.find(name);
    }

    @Override
    public List<VolumeInfo> elsewhere() {
        return waiting(directory::all);
    }

    @Override
    public VolumeInfo move(
            String name, @Nullable String node, Consumer<MigrationProgress> progress) {
        String target =
                cluster.store().current().member(node == null ? cluster.self() : node).name();
        return waiting(() -> {
            moving.lockInterruptibly();
            try {
                return moveNow(name, target, progress);
            } finally {
                moving.unlock();
            }
        });
    }

    private VolumeInfo moveNow(String name, String target, Consumer<MigrationProgress> progress)
            throws InterruptedException {
        VolumeInfo volume = get(name);
        String source = Objects.requireNonNullElse(volume.node(), cluster.self());
        if (source.equals(target) || volume.shared()) {
            return volume;
        }
        try {
            cluster.peers().service(source, DataPeer.class).sendVolume(name, target, 0, progress);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot move volume '%s' to node '%s': %s."
                            .formatted(name, target, e.getMessage()),
                    e);
        }
        return get(name);
    }

    @Override
    public VolumeInfo rename(String name, String newName) {
        VolumeStore.checkName(newName);
        if (remote(newName) instanceof VolumeInfo taken) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot rename volume '%s': node '%s' has a volume '%s'; choose another name."
                            .formatted(name, taken.node(), newName));
        }
        return remote(name) instanceof VolumeInfo volume
                ? of(node(volume)).rename(name, newName).on(node(volume))
                : local.rename(name, newName);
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
            if (remote(name) instanceof VolumeInfo known) {
                known.requireDisk();
                return known;
            }
            if (pool == null || local.find(name) != null) {
                return local.createDisk(name, labels, bytes);
            }
            shared.create(pool, name, labels, bytes);
            awaitMirrors(name);
            return local.get(name);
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
        if (remote(name) instanceof VolumeInfo volume) {
            return of(node(volume)).resize(name, bytes).on(node(volume));
        }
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
        return remote(name) instanceof VolumeInfo volume ? volume : local.get(name);
    }

    @Override
    public List<String> users(String name) {
        if (remote(name) instanceof VolumeInfo volume) {
            return of(node(volume)).users(name);
        }
        return sharedDisk(local.find(name)) instanceof VolumeInfo.Disk disk
                ? List.copyOf(waiting(() -> usage(name, disk)).users())
                : local.users(name);
    }

    @Override
    public Map<String, List<String>> usersOfAll() {
        Map<String, List<String>> all = new HashMap<>(local.usersOfAll());
        for (VolumeInfo volume : local.list()) {
            if (sharedDisk(volume) != null) {
                all.put(volume.name(), users(volume.name()));
            }
        }
        return all;
    }

    @Override
    public void removeUnused(List<String> names, Consumer<String> removed) {
        local.removeUnused(names, removed);
        for (String name : names) {
            try {
                if (sharedDisk(local.find(name)) != null) {
                    remove(name);
                    removed.accept(name);
                }
            } catch (CommandException e) {
                if (e.code() != ErrorCode.CONFLICT && e.code() != ErrorCode.NOT_FOUND) {
                    throw e;
                }
            }
        }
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
        if (remote(name) instanceof VolumeInfo volume) {
            of(node(volume)).remove(name);
            return;
        }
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
