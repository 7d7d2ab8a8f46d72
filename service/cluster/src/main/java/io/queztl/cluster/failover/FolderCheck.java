package io.queztl.cluster.failover;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.cluster.checkpoint.CheckpointRecovery;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.Creations;
import io.queztl.cluster.member.NodeHealth;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Damage;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.Restarts;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Reads what this node has of a VM, and finds what is wrong with it. Thread-safe. */
final class FolderCheck {
    /** A VM that arrives or is created looks missing for a moment, and a read may fail once. */
    private static final Duration LASTING = Duration.ofSeconds(2);

    private final Cluster cluster;
    private final VmStore store;
    private final CheckpointRecovery checkpoints;
    private final Map<String, Suspicion> suspicions = new ConcurrentHashMap<>();

    /**
     * What was found.
     *
     * @param folder null if there is none
     */
    record Finding(FolderPlan.@Nullable Folder folder, @Nullable Damage damage) {
        /** Returns whether the VM could run from the folder, if it belongs here. */
        boolean isSound() {
            return folder != null && folder.verified() && damage == null;
        }
    }

    private record Suspicion(Damage damage, long epoch, long since) {}

    FolderCheck(Cluster cluster, CheckpointRecovery checkpoints) {
        this.cluster = cluster;
        this.checkpoints = checkpoints;
        store = cluster.local().store();
    }

    /** Examines a VM; returns null while a damage has not lasted long enough to be believed. */
    @Nullable Finding examine(ClusterState state, String vm) {
        VmRecord record = state.vms().get(vm);
        Finding found = read(vm, record);
        Damage damage = found.damage();
        if (damage == null
                || record == null
                || damage == state.failovers().damage(record)
                || !record.node().equals(cluster.self())
                || state.failovers().isPending(vm)) {
            suspicions.remove(vm);
            return found;
        }
        long now = System.nanoTime();
        Suspicion first =
                suspicions.compute(
                        vm,
                        (_, old) ->
                                old != null
                                                && old.damage() == damage
                                                && old.epoch() == record.epoch()
                                        ? old
                                        : new Suspicion(damage, record.epoch(), now));
        return now - first.since() >= cluster.scaled(LASTING).toNanos() ? found : null;
    }

    private Finding read(String vm, @Nullable VmRecord record) {
        // Read in the order in which a creation and a removal change them.
        boolean unborn = new Creations(cluster.home()).contains(vm);
        StoredVm stored = new StoredVm(vm, null, store.path(vm));
        // The place of a folder that has just been deleted reads as that of a new VM.
        Place place = stored.placeDamage() == null ? stored.place() : Place.FIRST;
        boolean running = stored.running();
        boolean wanted = Restarts.isWanted(stored);
        PlacementSpec placement = placement(stored);
        if (!stored.exists()) {
            boolean lost = record != null && !unborn && !store.removals().contains(vm);
            return new Finding(null, lost ? Damage.MISSING : null);
        }
        boolean failsOver = record != null && record.placement().failsOver();
        if (stored.placeDamage() != null && (!failsOver || running)) {
            return new Finding(null, null); // it does not start, and a start says why
        }
        CheckpointRecovery.Age age =
                failsOver ? checkpoints.age(stored) : CheckpointRecovery.Age.CURRENT;
        boolean leased =
                placement != null
                        && placement.failsOver()
                        && !(record == null && stored.isNewcomer());
        FolderPlan.Folder folder =
                new FolderPlan.Folder(
                        place, running, wanted, leased, age != CheckpointRecovery.Age.UNKNOWN);
        if (!failsOver) {
            return new Finding(folder, null);
        }
        if (age == CheckpointRecovery.Age.OUTDATED) {
            return new Finding(folder, Damage.OUTDATED);
        }
        if (cluster.health().apply(cluster.self()) instanceof NodeHealth own
                && own.problem() != null) {
            return new Finding(folder, Damage.DISK);
        }
        return new Finding(
                folder,
                running || placement != null && isReadable(stored) ? null : Damage.UNREADABLE);
    }

    /** Returns null if it cannot be read. */
    static @Nullable PlacementSpec placement(StoredVm vm) {
        try {
            return StoredDefinition.placement(vm);
        } catch (CommandException e) {
            return null;
        }
    }

    private static boolean isReadable(StoredVm vm) {
        try {
            return vm.placeDamage() == null
                    && vm.metadataDamage() == null
                    && Json.parse(Files.readString(vm.description())) instanceof Map;
        } catch (IOException | Json.SyntaxException e) {
            return false;
        }
    }

    /** Forgets the suspicions of all other VMs. */
    void retain(Set<String> vms) {
        suspicions.keySet().retainAll(vms);
    }
}
