package io.queztl.cluster.checkpoint;

import io.queztl.base.tls.TlsConnection;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.CheckpointChange;
import io.queztl.cluster.state.CheckpointHolders.Holders;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.Failovers;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.Reasons;
import io.queztl.store.checkpoint.CheckpointCopy;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** A member's duty in checkpoints: it protects its own VMs, and holds the copies of others. */
public final class CheckpointPart implements ClusterPart {
    /** How often the folders are checked while the state stays the same. */
    private static final long CLEAN_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** How often all held data is read and checked. */
    private static final long VERIFY_NANOS = TimeUnit.DAYS.toNanos(1);

    private final Cluster cluster;
    private final Holdings holdings;
    private final Holder holder;
    private final Ancestry ancestry;
    private final JournalReceiver journals;
    private final Map<String, Protection> protections = new HashMap<>(); // guarded by itself
    private boolean closed; // guarded by protections
    private long cleanedIndex = -1;
    private long cleaned;
    private long verified = System.nanoTime();

    /** Adds the service that other members call. */
    public CheckpointPart(Cluster cluster) {
        this.cluster = cluster;
        holdings = new Holdings(cluster.home());
        holder = new Holder(cluster, holdings);
        ancestry = new Ancestry(cluster);
        journals = new JournalReceiver(cluster, holdings);
        cluster.peerServer().add(CheckpointPeer.class, holder);
    }

    /** Returns what a failover needs. */
    public CheckpointRecovery recovery() {
        return new Recovery(cluster, ancestry);
    }

    /** Stores the changes that a runner sends. */
    @Override
    public boolean serve(TlsConnection connection, Runnable admitted) throws IOException {
        return journals.serve(connection, admitted);
    }

    @Override
    public void reconcile(ClusterState state) throws IOException, InterruptedException {
        for (Change change : protect(state)) {
            cluster.store().commit(change);
        }
        long now = System.nanoTime();
        if (state.index() != cleanedIndex || now - cleaned > CLEAN_NANOS) {
            ancestry.retain(state);
            holder.clean(state);
            cleanedIndex = state.index();
            cleaned = now;
        }
        if (now - verified > VERIFY_NANOS) {
            verified = now;
            Thread.ofPlatform().daemon().name("queztl-checkpoint-verify").start(this::verify);
        }
    }

    /** Runs a protection for each VM that needs one, and returns what they have to commit. */
    private List<Change> protect(ClusterState state) {
        List<Change> changes = new ArrayList<>();
        synchronized (protections) {
            Set<String> ended = new HashSet<>(protections.keySet());
            for (VmRecord record : closed ? List.<VmRecord>of() : state.vms().values()) {
                Holders listed = state.checkpoints().of(record.id());
                Holders next = listed;
                if (Protection.ownFolder(cluster, state, record) instanceof StoredVm vm) {
                    ended.remove(vm.id());
                    Protection protection =
                            protections.computeIfAbsent(
                                    vm.id(), _ -> new Protection(cluster, ancestry, vm));
                    next = protection.step(state).with(state.checkpoints().quorum(vm.id()));
                    Failovers.Entry entry = state.failovers().entry(vm.id());
                    Long loss = protection.loss(state);
                    if (!Objects.equals(loss, entry.loss())) {
                        changes.add(
                                new FailoverChange.PromiseLoss(
                                        vm.id(), record.epoch(), entry.reports(), loss));
                    }
                } else if (record.node().equals(cluster.self())
                        && !record.placement().failsOver()) {
                    next = Holders.NONE;
                }
                if (!next.equals(listed)) {
                    changes.add(
                            new CheckpointChange.SetHolders(
                                    record.id(), cluster.self(), record.epoch(), next));
                }
            }
            ended.forEach(vm -> Objects.requireNonNull(protections.remove(vm)).close());
        }
        return changes;
    }

    private void verify() {
        for (String vm : holdings.list()) {
            try {
                if (holdings.find(vm) instanceof CheckpointCopy copy) {
                    copy.verify();
                }
            } catch (IOException e) {
                cluster.log()
                        .warn(
                                "cannot verify the checkpoint of VM %.12s: %s"
                                        .formatted(vm, Reasons.withFile(e)));
            }
        }
    }

    @Override
    public void close() {
        synchronized (protections) {
            closed = true;
            protections.values().forEach(Protection::close);
            protections.clear();
        }
        cluster.peerServer().remove(CheckpointPeer.class);
        holdings.close();
    }
}
