package io.queztl.cluster.checkpoint;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.api.control.VmStream;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.content.Download;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.CheckpointCopy;
import io.queztl.store.checkpoint.CopyUpdate;
import io.queztl.store.checkpoint.DeltaSender;
import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.journal.Journal;
import io.queztl.store.vm.StoredVm;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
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

    /** The sequences of the checkpoints that have been set aside; guarded by itself. */
    private final Map<String, Long> preserved = new HashMap<>();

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
    public @Nullable Lineage lineage(String vm) throws IOException {
        ClusterState state = cluster.store().current();
        return state.vms().get(vm) instanceof VmRecord record
                        && Protection.ownFolder(cluster, state, record) instanceof StoredVm own
                ? Lineage.read(own).at(own.place())
                : null;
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
            if (next.lineage() instanceof Lineage lineage) {
                preserve(vm, copy, lineage);
            }
            CopyUpdate update = copy.begin(next, parent, epoch);
            return new Download(
                    update::receive, () -> holdings.commit(vm, update, next), update::close);
        } catch (IOException e) {
            throw conflict(Reasons.withFile(e));
        }
    }

    @Override
    public VmStream receiveJournal(String vm, long epoch, Position after) throws IOException {
        if (!Objects.equals(restoring.get(vm), epoch)) {
            throw conflict("it is not restoring the VM in epoch " + epoch);
        }
        Journal.Writer writer = holdings.obtain(vm).append(after, epoch);
        return new Download(
                message -> {
                    DataInputStream in = new DataInputStream(new ByteArrayInputStream(message));
                    writer.append(in.readUnsignedByte(), in);
                },
                writer::sync,
                writer::close);
    }

    /** Sets a checkpoint aside if it has writes that the VM's present lineage lacks. */
    private void preserve(String vm, CheckpointCopy copy, Lineage present) throws IOException {
        if (!(copy.checkpoint() instanceof Checkpoint held)
                || !held.hasDiskData()
                || !(held.lineage() instanceof Lineage lineage)
                || present.includes(lineage)) {
            return;
        }
        synchronized (preserved) {
            if (Objects.equals(preserved.get(vm), held.sequence())) {
                return;
            }
            try {
                holdings.contents(vm, held);
                cluster.log().warn(folders.setAside(vm, held, copy).notice());
                preserved.put(vm, held.sequence());
            } catch (IOException e) {
                if (copy.damage() == null) {
                    throw new IOException(
                            "it cannot set its own, newer checkpoint aside: " + Reasons.of(e), e);
                }
            }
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
                        : last.taken(),
                copy.reach());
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
        // First, so that the checkpoint never takes the node back behind its own journal.
        shipment.sendJournal(copy, own, epoch);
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
            String failure =
                    restoreFrom(
                            node,
                            vm,
                            epoch,
                            fenced.newest().contains(node) ? fenced.lineage() : null);
            if (failure == null) {
                return;
            }
            failures.add("node '%s': %s".formatted(node, failure));
            cluster.log()
                    .warn(
                            "cannot use a checkpoint of VM '%s' from %s"
                                    .formatted(vm.name(), failures.getLast()));
        }
        throw new CommandException(
                ErrorCode.HOST_FAILURE,
                "no checkpoint of VM '%s' can be restored (%s)."
                        .formatted(vm.name(), String.join("; ", failures)));
    }

    /**
     * Returns why another holder should be tried; null on success.
     *
     * @param lineage null for that of the node's checkpoint
     */
    private @Nullable String restoreFrom(
            String node, VmRecord vm, long epoch, @Nullable Lineage lineage)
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
            return Reasons.withFile(e);
        }
        try {
            folders.create(
                    vm.id(),
                    vm.name(),
                    epoch,
                    lineage == null ? checkpoint : checkpoint.withLineage(lineage),
                    copy);
            return null;
        } catch (CommandException e) {
            if (copy.damage() == null) {
                throw e;
            }
            // Damage in this node's older copy is repaired by receiving all of the other's.
            return node.equals(cluster.self())
                    ? copy.damage()
                    : restoreAfterDamage(node, vm, epoch, lineage);
        }
    }

    private @Nullable String restoreAfterDamage(
            String node, VmRecord vm, long epoch, @Nullable Lineage lineage)
            throws IOException, InterruptedException {
        try {
            cluster.peers()
                    .service(node, CheckpointPeer.class)
                    .forward(vm.id(), cluster.self(), epoch);
        } catch (CommandException e) {
            return Reasons.withFile(e);
        }
        return restoreFrom(cluster.self(), vm, epoch, lineage);
    }

    /** Deletes the copies that this node no longer holds, and what abandoned restores have left. */
    void clean(ClusterState state) throws IOException, InterruptedException {
        holdings.sweep();
        for (String vm : holdings.list()) {
            if (isUnwanted(state, vm)
                    && isUnwanted(cluster.store().latest(), vm)
                    && isDispensable(vm)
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

    /** A holder that was replaced while it was away may have the newest copy, or the last one. */
    private boolean isDispensable(String vm) {
        ClusterState state = cluster.store().current();
        if (!(state.vms().get(vm) instanceof VmRecord record) || !record.placement().failsOver()) {
            return true;
        }
        try {
            Lineage present =
                    cluster.health().apply(record.node()) == null
                            ? null
                            : cluster.peers()
                                    .service(record.node(), CheckpointPeer.class)
                                    .lineage(vm);
            if (present != null && holdings.find(vm) instanceof CheckpointCopy copy) {
                preserve(vm, copy, present);
            }
            return present != null;
        } catch (IOException | CommandException e) {
            Log.debug(Holder.class, "comparing a checkpoint, which stays", e);
            return false;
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
