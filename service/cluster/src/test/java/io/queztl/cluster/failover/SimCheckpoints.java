package io.queztl.cluster.failover;

import static java.util.Objects.requireNonNull;

import io.queztl.cluster.checkpoint.CheckpointRecovery.Age;
import io.queztl.cluster.checkpoint.LineageTracker;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.vm.Place;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * One daemon's side of checkpoints, around the real {@link LineageTracker} and {@link Lineage}.
 * Every node is a holder, and gets a checkpoint now and then.
 */
final class SimCheckpoints {
    /** A holder's checkpoint. */
    record Copy(SimData data, Lineage lineage, long epoch) {}

    private final SimWorld world;
    private final SimNode node;
    private final Map<String, LineageTracker> trackers = new HashMap<>();

    SimCheckpoints(SimWorld world, SimNode node) {
        this.world = world;
        this.node = node;
    }

    private LineageTracker tracker(SimHost.Folder folder) {
        return trackers.computeIfAbsent(
                folder.vm.id, _ -> new LineageTracker(() -> "b" + world.random.nextLong()));
    }

    Age age(SimHost.Folder folder) {
        if (folder.place.state() == Place.State.ARRIVING) {
            return Age.UNKNOWN;
        }
        Age age = tracker(folder).follow(folder.lineage, folder.place);
        if (age == Age.OUTDATED && !folder.suspect && isOwn(world.state, folder)) {
            throw new AssertionError(
                    "the current folder of %s counts as outdated".formatted(folder.vm));
        }
        return age;
    }

    private List<SimNode> holders(SimVm vm) {
        return world.nodes.values().stream()
                .filter(other -> world.answers(node, other) && other.host.copies.containsKey(vm.id))
                .toList();
    }

    private static Copy copy(SimNode holder, SimVm vm) {
        return requireNonNull(holder.host.copies.get(vm.id));
    }

    void verify(SimHost.Folder folder) {
        node.latest();
        if (age(folder) == Age.UNKNOWN) {
            tracker(folder).verified();
            if (world.fault != Fault.NO_LINEAGE) {
                holders(folder.vm)
                        .forEach(each -> tracker(folder).compare(copy(each, folder.vm).lineage()));
            }
        }
    }

    /** Sends a checkpoint of a folder to a holder, if both may. */
    void send(SimHost.Folder folder, SimNode holder) {
        SimVm vm = folder.vm;
        if (holder == node
                || !isOwn(node.current(), folder)
                || !isOwn(holder.current(), folder)
                || !holders(vm).contains(holder)
                || holder.host.readOnly) {
            return;
        }
        VmRecord record = requireNonNull(node.current().vms().get(vm.id));
        Copy held = copy(holder, vm);
        LineageTracker tracker = tracker(folder);
        if (age(folder) != Age.CURRENT
                || world.fault != Fault.NO_LINEAGE && tracker.compare(held.lineage()) != Age.CURRENT
                || record.epoch() < holder.host.fences.getOrDefault(vm.id, 0L)
                || held.data() == folder.data && held.epoch() == record.epoch()) {
            return;
        }
        Lineage next = tracker.advance(record.migration() == null ? null : record.migration().id());
        if (node.host.readOnly) {
            folder.suspect = true;
        } else {
            folder.lineage = next;
            tracker.stored();
        }
        if (world.mishap(10)) {
            return;
        }
        if (world.fault != Fault.NO_LINEAGE && !next.includes(held.lineage())) {
            vm.aside.add(held.data());
            world.count("checkpoint set aside");
        }
        if (!folder.data.has(held.data())
                && vm.aside.stream().noneMatch(each -> each.has(held.data()))) {
            throw new AssertionError(
                    "newer data of %s was replaced, and no copy set aside".formatted(vm));
        }
        holder.host.copies.put(vm.id, new Copy(folder.data, next, record.epoch()));
    }

    private boolean isOwn(ClusterState state, SimHost.Folder folder) {
        String vm = folder.vm.id;
        return state.vms().get(vm) instanceof VmRecord record
                && record.node().equals(node.name)
                && !state.failovers().isPending(vm)
                && !folder.place.hidden()
                && folder.place.epoch() >= state.failovers().since(vm);
    }

    /** Fences the holders that answer, and returns their newest checkpoint. */
    Copy fence(SimVm vm, long epoch) {
        List<SimNode> holders = holders(vm);
        holders.forEach(each -> each.host.fences.merge(vm.id, epoch, Math::max));
        return holders.stream()
                .map(each -> copy(each, vm))
                .max(
                        Comparator.comparingLong(Copy::epoch)
                                .thenComparingLong(each -> each.lineage().number()))
                .orElseThrow();
    }
}
