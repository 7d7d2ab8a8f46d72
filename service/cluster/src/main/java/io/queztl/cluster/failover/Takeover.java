package io.queztl.cluster.failover;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.cluster.checkpoint.CheckpointRecovery;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.cluster.view.VmRecords;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.RbdName;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.time.Instant;
import java.util.List;

/** The steps of the node that a VM fails over to. Each may be repeated after a crash. */
final class Takeover {
    private static final int MAX_OBSTACLE = 1000;

    private final Cluster cluster;
    private final VmStore store;
    private final CheckpointRecovery checkpoints;

    Takeover(Cluster cluster, CheckpointRecovery checkpoints) {
        this.cluster = cluster;
        this.checkpoints = checkpoints;
        store = cluster.local().store();
    }

    /** Takes a step for a VM that is assigned to this node; gives the VM back if that fails. */
    void act(FolderPlan.Action action, ClusterState state, VmRecord vm)
            throws IOException, InterruptedException {
        if (action == FolderPlan.Action.DECLINE) {
            cluster.store().commit(new FailoverChange.DeclineFailover(vm.id(), vm.epoch(), null));
            return;
        }
        try {
            switch (action) {
                case SET_ASIDE -> setAside(folder(vm), "the VM has run on another node since");
                case VERIFY -> checkpoints.verify(folder(vm));
                case ADOPT -> adopt(vm);
                case RESTORE -> restore(vm);
                default -> prepare(vm, state.failovers().entry(vm.id()).wanted());
            }
        } catch (IOException | CommandException e) {
            decline(vm, e);
            return;
        }
        if (action == FolderPlan.Action.COMPLETE) {
            cluster.store().commit(new FailoverChange.CompleteFailover(vm.id(), vm.epoch()));
            store.journal().note("failover", folder(vm));
        }
    }

    private void decline(VmRecord vm, Exception cause) throws InterruptedException {
        String reason = String.valueOf(cause.getMessage()).replaceFirst("[.]$", "");
        String obstacle =
                "node '%s' cannot take it: %s"
                        .formatted(
                                cluster.self(),
                                reason.substring(0, Math.min(reason.length(), MAX_OBSTACLE)));
        cluster.store().commit(new FailoverChange.DeclineFailover(vm.id(), vm.epoch(), obstacle));
    }

    private StoredVm folder(VmRecord vm) throws IOException {
        if (store.folder(vm.id()) instanceof StoredVm stored) {
            return stored;
        }
        throw new IOException("its folder has just been deleted");
    }

    private void adopt(VmRecord vm) throws IOException, InterruptedException {
        StoredVm stored = folder(vm);
        VmLock.killHolder(stored);
        store.reclaim(stored.name() == null ? store.adopt(stored, vm.name()) : stored, vm.epoch());
        cluster.log()
                .accept(
                        "VM '%s' has been given back to this node, with its own disks."
                                .formatted(vm.name()));
    }

    private void restore(VmRecord vm) throws IOException, InterruptedException {
        // Also before the folder exists, so that none is built in vain while Ceph is down.
        if (VmRecords.definition(vm, cluster.home()) instanceof VmDefinition definition) {
            breakLocks(vm, definition.spec());
            if (!vm.placement().failsOver()) {
                rebuild(vm, definition);
                return;
            }
        }
        CheckpointRecovery.Fenced fenced = checkpoints.fence(vm.id(), vm.epoch());
        String loss = fenced.loss(Instant.now());
        if (loss != null) { // first, since no step is repeated once the folder exists
            String reason = vm.reason() == null ? "failed over" : vm.reason().text();
            cluster.store()
                    .commit(
                            new VmChange.ExplainVm(
                                    vm.id(),
                                    cluster.self(),
                                    new VmRecord.Reason(reason + "; " + loss, true)));
        }
        checkpoints.restore(vm.id(), fenced, cluster.self(), vm.epoch());
        cluster.log()
                .accept(
                        "VM '%s' is failing over to this node%s."
                                .formatted(vm.name(), loss == null ? "" : "; " + loss));
        if (loss != null) {
            folder(vm).recordWarning("the VM has failed over, and %s.".formatted(loss));
        }
    }

    /** Builds the folder of a VM without checkpoints, all of whose disks are in Ceph. */
    private void rebuild(VmRecord vm, VmDefinition definition) throws IOException {
        if (store.hasFolderNamed(vm.name())) {
            throw new IOException("this node has another VM '%s'; rename it".formatted(vm.name()));
        }
        StoredDefinition.create(
                cluster.home(),
                vm.id(),
                definition,
                draft -> {
                    draft.place(new Place(vm.epoch(), Place.State.HERE, null));
                    if (VmRecords.identity(vm) instanceof String identity) {
                        new StoredIdentity(cluster.home(), draft).restore(identity);
                    }
                });
        cluster.log().accept("VM '%s' is failing over to this node.".formatted(vm.name()));
    }

    private void prepare(VmRecord vm, boolean wanted) throws IOException, InterruptedException {
        StoredVm stored = store.adopt(folder(vm), vm.name());
        breakLocks(vm, StoredDefinition.read(stored, cluster.home()).spec());
        store.interrupted(stored, wanted);
    }

    /**
     * Makes Ceph refuse the VM's old process, which may have been frozen in the middle of a write.
     */
    private void breakLocks(VmRecord vm, VmSpec spec) throws IOException, InterruptedException {
        for (DiskConfig disk : spec.devices(DiskConfig.class)) {
            if (disk.format() != ImageFormat.RBD || disk.readOnly() || disk.snapshot()) {
                continue;
            }
            Ceph ceph = new Ceph(cluster.home().environment());
            RbdName name = RbdName.parse(disk.location());
            if (ceph.describe(name).holder() instanceof Ceph.Holder holder) {
                // Asked after the holder is known, so that it cannot be the VM's next process.
                if (!cluster.store().latest().failovers().isAssigned(vm.id(), vm.epoch())) {
                    throw new IOException("it has been given to another node");
                }
                ceph.breakLock(name, holder);
            }
        }
    }

    /** Ends the process of an outdated folder, and keeps that folder aside. */
    void setAside(StoredVm vm, String reason) throws IOException, InterruptedException {
        VmLock.killHolder(vm);
        cluster.log().warn(AsideStore.of(cluster.home()).put(vm, reason, List.of()).notice());
    }
}
