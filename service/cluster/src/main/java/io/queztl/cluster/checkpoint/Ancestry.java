package io.queztl.cluster.checkpoint;

import io.queztl.cluster.checkpoint.CheckpointRecovery.Age;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.CheckpointHolders;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Compares this node's folders with their checkpoints, and advances their lineages. Thread-safe.
 */
final class Ancestry {
    /** Where a folder has its root disk; the second supersedes the first. */
    private static final List<String> ROOTS = List.of("root.qcow2", "restored/root.qcow2");

    private final Cluster cluster;

    /** Each is guarded by itself. */
    private final Map<String, LineageTracker> trackers = new ConcurrentHashMap<>();

    private final Map<String, Object> orderings = new ConcurrentHashMap<>();

    Ancestry(Cluster cluster) {
        this.cluster = cluster;
    }

    private LineageTracker tracker(StoredVm vm) {
        return trackers.computeIfAbsent(
                vm.id(), _ -> new LineageTracker(() -> UUID.randomUUID().toString()));
    }

    /** See {@link CheckpointRecovery#age}. */
    Age age(StoredVm vm) {
        LineageTracker tracker = tracker(vm);
        synchronized (tracker) {
            Place place = vm.place();
            if (place.state() == Place.State.ARRIVING) {
                return Age.UNKNOWN;
            }
            try {
                return tracker.follow(Lineage.read(vm), place);
            } catch (IOException e) {
                return tracker.follow(null, place);
            }
        }
    }

    /** See {@link CheckpointRecovery#verify}. */
    void verify(StoredVm vm) throws InterruptedException {
        LineageTracker tracker = tracker(vm);
        String branch;
        synchronized (tracker) {
            if (age(vm) != Age.UNKNOWN) {
                return;
            }
            branch = tracker.branch();
        }
        CheckpointHolders.Holders holders = cluster.store().latest().checkpoints().of(vm.id());
        Collection<Checkpoint> held =
                HolderPoll.ask(cluster, holders, List.of(), peer -> peer.checkpoint(vm.id()))
                        .answers()
                        .values();
        synchronized (tracker) {
            if (age(vm) == Age.UNKNOWN && branch.equals(tracker.branch())) {
                tracker.verified();
                held.forEach(checkpoint -> compare(vm, checkpoint));
            }
        }
    }

    /**
     * Refuses to take a checkpoint of a folder that is not current.
     *
     * @param held the checkpoint of a holder, which may have been away when the folder was verified
     */
    void requireCurrent(StoredVm vm, @Nullable Checkpoint held) throws Capture.Failure {
        LineageTracker tracker = tracker(vm);
        synchronized (tracker) {
            Age age = age(vm);
            if (held != null) {
                age = compare(vm, held);
            }
            if (age != Age.CURRENT) {
                throw new Capture.Failure(
                        new IOException(
                                age == Age.OUTDATED
                                        ? "the VM's folder is older than a checkpoint"
                                        : "the VM's folder has just changed"));
            }
        }
    }

    /** The caller holds the tracker's lock. */
    private Age compare(StoredVm vm, Checkpoint held) {
        LineageTracker tracker = tracker(vm);
        // A start would create an empty one, as for a new VM.
        if (held.parts().stream().anyMatch(part -> ROOTS.contains(part.target().name()))
                && ROOTS.stream().allMatch(name -> Files.notExists(vm.folder().resolve(name)))) {
            tracker.outdate();
        }
        return tracker.compare(Objects.requireNonNullElse(held.lineage(), Lineage.NONE));
    }

    /**
     * Returns the lock that gives a VM's checkpoints their numbers in the order of their instants.
     */
    Object ordering(StoredVm vm) {
        return orderings.computeIfAbsent(vm.id(), _ -> new Object());
    }

    /** Returns the lineage for a new checkpoint, once the folder has it. */
    Lineage advance(StoredVm vm) throws Capture.Failure {
        LineageTracker tracker = tracker(vm);
        synchronized (tracker) {
            requireCurrent(vm, null);
            while (true) {
                String migration = migration(vm);
                Lineage next = tracker.advance(migration);
                try {
                    next.write(vm);
                    tracker.stored();
                } catch (IOException e) {
                    // The disk is failing, and the checkpoint may be all that remains.
                    vm.warn(
                            Ancestry.class,
                            "cannot record the lineage of its checkpoints",
                            e,
                            "after the daemon's next start its folder may count as"
                                    + " outdated; check the data folder's disk");
                }
                // A migration that has begun meanwhile may have copied the old file.
                if (Objects.equals(migration, migration(vm))) {
                    return next;
                }
            }
        }
    }

    private @Nullable String migration(StoredVm vm) {
        return cluster.store().current().vms().get(vm.id()) instanceof VmRecord record
                        && record.migration() instanceof VmRecord.Migration migration
                ? migration.id()
                : null;
    }

    /** Forgets the VMs that have been removed. */
    void retain(ClusterState state) {
        trackers.keySet().retainAll(state.vms().keySet());
        orderings.keySet().retainAll(state.vms().keySet());
    }
}
