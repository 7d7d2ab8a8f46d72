package io.queztl.cluster.checkpoint;

import io.queztl.api.control.VmStream;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.content.Download;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.CheckpointCopy;
import io.queztl.store.checkpoint.CopyUpdate;
import io.queztl.store.checkpoint.DeltaSender;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** This node's {@link CheckpointPeer}. */
final class Holder implements CheckpointPeer {
    private final Cluster cluster;
    private final Holdings holdings;
    private final FolderRestore folders;
    private final Map<String, Confirmation> confirmations = new ConcurrentHashMap<>();

    /** The epochs in which this node is restoring VMs. */
    private final Map<String, Long> restoring = new ConcurrentHashMap<>();

    private record Confirmation(long sequence, Instant time) {}

    Holder(Cluster cluster, Holdings holdings) {
        this.cluster = cluster;
        this.holdings = holdings;
        folders = new FolderRestore(cluster.home());
    }

    @Override
    public @Nullable Checkpoint checkpoint(String vm) throws IOException {
        return holdings.find(vm) instanceof CheckpointCopy copy ? copy.checkpoint() : null;
    }

    @Override
    public void confirm(String vm, long sequence, Instant time) {
        if (isListed(cluster.store().current(), vm)) {
            confirmations.put(vm, new Confirmation(sequence, time));
        }
    }

    private CheckpointCopy existing(String vm) throws IOException {
        CheckpointCopy copy = holdings.find(vm);
        if (copy == null) {
            throw conflict("it has no checkpoint of the VM");
        }
        return copy;
    }

    private static CommandException conflict(String reason) {
        return new CommandException(ErrorCode.CONFLICT, reason + ".");
    }

    private static Checkpoint intact(CheckpointCopy copy) throws IOException {
        Checkpoint checkpoint = copy.checkpoint();
        if (checkpoint == null) {
            throw conflict(
                    Objects.requireNonNullElse(copy.damage(), "it has no checkpoint of the VM"));
        }
        return checkpoint;
    }

    @Override
    public CheckpointCopy.@Nullable Hashes hashes(String vm, long sequence, String key, int from)
            throws IOException {
        return existing(vm).hashes(sequence, key, from);
    }

    private boolean isListed(ClusterState state, String vm) {
        return state.vms().containsKey(vm)
                && state.checkpoints().of(vm).all().contains(cluster.self());
    }

    private boolean entitles(ClusterState state, String vm, String sender, long epoch) {
        return state.vms().get(vm) instanceof VmRecord record
                && record.node().equals(sender)
                && record.epoch() == epoch
                && !state.failovers().isPending(vm)
                && isListed(state, vm);
    }

    @Override
    public VmStream receive(
            String vm, String sender, long epoch, Checkpoint next, @Nullable Long parent)
            throws IOException, InterruptedException {
        FolderRestore.check(next, cluster.home());
        long fenced = holdings.find(vm) instanceof CheckpointCopy copy ? copy.epoch() : 0;
        boolean accepted =
                Objects.equals(restoring.get(vm), epoch)
                        || epoch >= fenced
                                && entitles(cluster.store().current(), vm, sender, epoch);
        if (!accepted && !entitles(cluster.store().latest(), vm, sender, epoch)) {
            throw conflict(
                    "it refuses the checkpoint of epoch %d, since the VM or its copy has moved on"
                            .formatted(epoch));
        }
        CheckpointCopy copy = holdings.obtain(vm);
        if (!accepted && epoch < fenced) {
            // A fence follows its commit, so only a recovery of the cluster leads here.
            copy.unfence(fenced, epoch);
        }
        try {
            CopyUpdate update = copy.begin(next, parent, epoch);
            return new Download(
                    update::receive, () -> holdings.commit(vm, update, next), update::close);
        } catch (IOException e) {
            throw conflict(Recovery.reason(e));
        }
    }

    @Override
    public @Nullable Held fence(String vm, long epoch) throws IOException {
        CheckpointCopy copy = holdings.find(vm);
        if (copy == null) {
            return null;
        }
        copy.fence(epoch);
        if (!(copy.checkpoint() instanceof Checkpoint last)) {
            return null;
        }
        return new Held(
                last,
                confirmations.get(vm) instanceof Confirmation seen
                                && seen.sequence() == last.sequence()
                        ? seen.time()
                        : last.taken());
    }

    @Override
    public void forward(String vm, String target, long epoch)
            throws IOException, InterruptedException {
        CheckpointCopy copy = existing(vm);
        Checkpoint own = intact(copy);
        Shipment shipment = new Shipment(cluster, vm, target);
        VmSpec spec = FolderRestore.spec(own, cluster.home());
        String supplied =
                shipment.supply(spec, own.needsImage(), holdings.contents(vm, own), _ -> true)
                        .spec();
        List<DeltaSender.Source> sources = new ArrayList<>();
        for (Checkpoint.Part part : own.parts()) {
            sources.add(new DeltaSender.Source(part, copy.read(own.sequence(), part), false));
        }
        shipment.send(
                own.withSpec(supplied), shipment.peer().checkpoint(vm), epoch, sources, () -> {});
    }

    @Override
    public void restore(String vm, CheckpointRecovery.Fenced fenced, long epoch)
            throws IOException, InterruptedException {
        if (restoring.putIfAbsent(vm, epoch) != null) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE, "the VM is already being restored; try again later.");
        }
        try {
            VmRecord record = cluster.store().current().vms().get(vm);
            if (record == null) {
                throw new CommandException(ErrorCode.NOT_FOUND, "the VM has been removed.");
            }
            if (!folders.resume(vm, record.name(), epoch)) {
                restoreFromAny(record, fenced, epoch);
            }
        } finally {
            restoring.remove(vm);
        }
    }

    private void restoreFromAny(VmRecord vm, CheckpointRecovery.Fenced fenced, long epoch)
            throws IOException, InterruptedException {
        Comparator<String> ownFirst = Comparator.comparing(node -> !node.equals(cluster.self()));
        List<String> failures = new ArrayList<>();
        for (String node :
                Stream.of(fenced.newest(), fenced.older())
                        .flatMap(nodes -> nodes.stream().sorted(ownFirst))
                        .toList()) {
            String failure = restoreFrom(node, vm, epoch);
            if (failure == null) {
                return;
            }
            failures.add("node '%s': %s".formatted(node, failure));
            cluster.log()
                    .accept(
                            "cannot use a checkpoint of VM '%s' from %s"
                                    .formatted(vm.name(), failures.getLast()));
        }
        throw new CommandException(
                ErrorCode.HOST_FAILURE,
                "no checkpoint of VM '%s' can be restored (%s)."
                        .formatted(vm.name(), String.join("; ", failures)));
    }

    /** Returns why another holder should be tried; null on success. */
    private @Nullable String restoreFrom(String node, VmRecord vm, long epoch)
            throws IOException, InterruptedException {
        CheckpointCopy copy;
        Checkpoint checkpoint;
        try {
            if (!node.equals(cluster.self())) {
                cluster.peers()
                        .service(node, CheckpointPeer.class)
                        .forward(vm.id(), cluster.self(), epoch);
            }
            copy = existing(vm.id());
            checkpoint = intact(copy);
            holdings.contents(vm.id(), checkpoint);
        } catch (IOException | CommandException e) {
            return Recovery.reason(e);
        }
        try {
            folders.create(vm.id(), vm.name(), epoch, checkpoint, copy);
            return null;
        } catch (CommandException e) {
            if (copy.damage() == null) {
                throw e;
            }
            // Damage in this node's older copy is repaired by receiving all of the other's.
            return node.equals(cluster.self())
                    ? copy.damage()
                    : restoreAfterDamage(node, vm, epoch);
        }
    }

    private @Nullable String restoreAfterDamage(String node, VmRecord vm, long epoch)
            throws IOException, InterruptedException {
        try {
            cluster.peers()
                    .service(node, CheckpointPeer.class)
                    .forward(vm.id(), cluster.self(), epoch);
        } catch (CommandException e) {
            return Recovery.reason(e);
        }
        return restoreFrom(cluster.self(), vm, epoch);
    }

    /** Deletes the copies that this node no longer holds, and what abandoned restores have left. */
    void clean(ClusterState state) throws IOException, InterruptedException {
        holdings.sweep();
        for (String vm : holdings.list()) {
            if (isUnwanted(state, vm)
                    && isUnwanted(cluster.store().latest(), vm)
                    && holdings.deleteIf(vm, () -> isUnwanted(cluster.store().current(), vm))) {
                confirmations.remove(vm);
            }
        }
        for (StoredVm vm : folders.unfinished()) {
            if (restoring.putIfAbsent(vm.id(), -1L) == null) {
                try {
                    discardIfAbandoned(vm);
                } finally {
                    restoring.remove(vm.id());
                }
            }
        }
    }

    private void discardIfAbandoned(StoredVm vm) throws IOException, InterruptedException {
        VmRecord record = cluster.store().latest().vms().get(vm.id());
        if (FolderRestore.isUnfinished(vm)
                && (record == null
                        || !record.node().equals(cluster.self())
                        || record.epoch() > vm.place().epoch())) {
            folders.discard(vm);
        }
    }

    private boolean isUnwanted(ClusterState state, String vm) {
        return !isListed(state, vm) && !restoring.containsKey(vm);
    }
}
