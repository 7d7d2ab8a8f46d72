package io.queztl.cluster.view;

import io.queztl.api.VmDefinition;
import io.queztl.api.needs.Action;
import io.queztl.api.needs.Need;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.content.GuestSupply;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.scheduler.Decision;
import io.queztl.cluster.scheduler.Scheduler;
import io.queztl.cluster.scheduler.Workload;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.node.NodeFacts;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Chooses the node for a VM that was requested on this one, and sends that node what it boots. */
final class Placement {
    private static final VmRecord.Reason REQUESTED =
            new VmRecord.Reason("the node was requested when the VM was created", false);

    private final Cluster cluster;
    private final VolumeService volumes;

    /** The VMs that have a node, which may not know of them yet; by id. Guarded by this. */
    private final Map<String, Choice> pending = new HashMap<>();

    private record Choice(String node, Workload vm, VmRecord.Reason reason) {}

    /** Creates a VM on the chosen node. */
    @FunctionalInterface
    interface Creation<T> {
        T on(String node, String id, VmDefinition vm) throws IOException, InterruptedException;
    }

    Placement(Cluster cluster, VolumeService volumes) {
        this.volumes = volumes;
        this.cluster = cluster;
    }

    /** Places a VM, and returns the result of its creation. */
    <T> T place(VmDefinition vm, Consumer<String> progress, Creation<T> creation)
            throws IOException, InterruptedException {
        vm.validate();
        if (vm.placement().failsOver()) {
            FailoverRules.check(cluster, vm, null, progress);
            warnOfTwins(vm, progress);
        }
        if (vm.spec().name() != null) {
            VmStore.checkName(vm.spec().name());
        }
        String id = VmStore.newId();
        try {
            ClusterState state = vm.autoRemove() ? cluster.store().current() : quorum();
            Choice choice = choose(id, vm, state);
            String node = choice.node();
            VmDefinition supplied =
                    node.equals(cluster.self())
                            ? vm
                            : new GuestSupply(cluster)
                                    .supply(
                                            node,
                                            vm,
                                            step -> progress.accept("queztl: " + step + " ..."))
                                    .withFolder(null);
            if (!vm.autoRemove() && vm.spec().name() instanceof String name) {
                requireSameHolder(name, state, quorum());
            }
            T result = creation.on(node, id, supplied);
            if (!vm.autoRemove()) {
                Reasons.record(cluster.store(), id, node, choice.reason());
            }
            return result;
        } finally {
            synchronized (this) {
                pending.remove(id);
            }
        }
    }

    /** A new VM must not displace one that has got its name while its image was copied. */
    static void requireSameHolder(String name, ClusterState before, ClusterState now) {
        for (VmRecord holder : now.vms().values()) {
            if (holder.name().equals(name)
                    && !(before.vms().get(holder.id()) instanceof VmRecord earlier
                            && earlier.name().equals(name))) {
                throw VmChange.taken(name, holder.node());
            }
        }
    }

    private ClusterState quorum() throws InterruptedException {
        try {
            return cluster.store().latest();
        } catch (CommandException e) {
            if (e.code() != ErrorCode.UNAVAILABLE) {
                throw e;
            }
            throw new CommandException(
                    e.code(),
                    "cannot create the VM: the cluster has no quorum; see 'queztl cluster status', or add --local to run it on this node alone.",
                    e);
        }
    }

    private Choice choose(String id, VmDefinition vm, ClusterState state)
            throws InterruptedException {
        Workload workload = Workload.of(id, vm);
        String requested = vm.node();
        VmNeeds needs = NodeFacts.needs(cluster.home(), vm, null);
        VolumeInfo away = volumeElsewhere(vm, needs);
        String tie;
        String only;
        if (away != null) {
            tie = "the volume '%s'".formatted(away.name());
            only = VolumeDirectory.node(away);
            needs = needs.without(Need.Kind.FOLDER_VOLUME, Need.Kind.DISK_VOLUME);
        } else {
            tie =
                    requested == null && needs.against(Action.PLACE) instanceof Need need
                            ? need.what()
                            : null;
            only = tie != null ? cluster.self() : requested;
        }
        if (only != null) {
            check(state, only, needs, tie);
        }
        requirePartners(state, workload);
        // The reserve depends on the loads of all nodes.
        boolean reserves =
                state.settings().isOn(Setting.FAILOVER_RESERVE)
                        && (vm.placement().failsOver()
                                || state.vms().values().stream()
                                        .anyMatch(each -> each.placement().failsOver()));
        VmRecord.Reason tied = new VmRecord.Reason("it uses %s of this node".formatted(tie), false);
        // A VM that can only be here starts as it would without a cluster, unless limits are set.
        if (tie != null
                && away == null
                && !reserves
                && !vm.placement().hasRules()
                && !state.settings().limitsOvercommit()) {
            return new Choice(cluster.self(), workload, tied);
        }
        List<VmOwner.Report> reports =
                new NodeLoads(cluster)
                        .reports(
                                only == null || reserves
                                        ? state.members().keySet()
                                        : List.of(only));
        synchronized (this) {
            Scheduler scheduler = withPending(reports);
            Choice choice;
            if (only == null) {
                Decision decision = scheduler.place(workload);
                choice =
                        new Choice(
                                decision.require(),
                                workload,
                                new VmRecord.Reason(decision.reason(), true));
            } else {
                scheduler.placeOn(workload, only, tie == null);
                choice = new Choice(only, workload, tie != null ? tied : REQUESTED);
            }
            pending.put(id, choice);
            return choice;
        }
    }

    /** A node with another volume of the same name cannot take the VM over. */
    private void warnOfTwins(VmDefinition vm, Consumer<String> warnings) {
        List<String> names = DiskVolumes.allLocalNames(vm.spec(), cluster.home());
        for (VolumeInfo other : names.isEmpty() ? List.<VolumeInfo>of() : volumes.elsewhere()) {
            if (names.contains(other.name()) && volumes.find(other.name()) != null) {
                warnings.accept(
                        "queztl: warning: node '%s' has another volume '%s', so the VM cannot fail over to it; run 'queztl volume rename' there."
                                .formatted(other.node(), other.name()));
            }
        }
    }

    /**
     * Returns one of a VM's volumes if they are on another node, where the VM then runs; else null.
     *
     * @throws CommandException if it cannot run there
     */
    private @Nullable VolumeInfo volumeElsewhere(VmDefinition vm, VmNeeds needs) {
        List<VolumeInfo> all = new ArrayList<>();
        for (String name : DiskVolumes.allLocalNames(vm.spec(), cluster.home())) {
            if (volumes.locate(name) instanceof VolumeInfo volume) {
                all.add(volume);
            }
        }
        VolumeInfo away =
                all.stream().filter(volume -> volume.node() != null).findFirst().orElse(null);
        if (away == null) {
            return null;
        }
        String node = VolumeDirectory.node(away);
        String obstacle = null;
        if (vm.node() != null && !node.equals(vm.node())) {
            obstacle = "the VM is requested on node '%s'".formatted(vm.node());
        } else if (all.stream().anyMatch(volume -> !node.equals(volume.node()))) {
            obstacle = "another of the VM's volumes is not";
        } else if (needs.without(Need.Kind.FOLDER_VOLUME, Need.Kind.DISK_VOLUME)
                        .against(vm.node() == null ? Action.PLACE : Action.SEND)
                instanceof Need need) {
            obstacle = "the VM uses %s of node '%s'".formatted(need.what(), cluster.self());
        }
        if (obstacle != null) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "volume '%1$s' is on node '%2$s', and %3$s; move it with 'queztl volume move %1$s NODE'."
                            .formatted(away.name(), node, obstacle));
        }
        return away;
    }

    /** An affinity to nothing is most likely a misspelling. */
    private synchronized void requirePartners(ClusterState state, Workload vm) {
        for (String name : vm.placement().affinity()) {
            if (!name.equals(vm.name())
                    && !name.equals(vm.placement().group())
                    && state.vms().values().stream().noneMatch(other -> other.isCalled(name))
                    && pending.values().stream()
                            .noneMatch(other -> name.equals(other.vm().name()))) {
                throw new CommandException(
                        ErrorCode.NOT_FOUND,
                        "the VM has an affinity to '%s', but the cluster has no such VM or group member; create that first."
                                .formatted(name));
            }
        }
    }

    /**
     * Checks the only node that a VM may run on.
     *
     * @param tie why it has to; null if the user chose the node
     */
    private void check(ClusterState state, String node, VmNeeds needs, @Nullable String tie) {
        if (state.member(node).drained()) {
            String reason = tie == null ? "" : ", and the VM uses %s there".formatted(tie);
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "node '%s' is drained%s; use another node, or run 'queztl cluster drain --undo %s'."
                            .formatted(node, reason, node));
        }
        if (!node.equals(cluster.self()) && needs.against(Action.SEND) instanceof Need file) {
            throw CommandException.usage(
                    "cannot run the VM on node '%s': it uses %s of node '%s'; run the command on '%s', or start the VM here and migrate it."
                            .formatted(node, file.what(), cluster.self(), node));
        }
    }

    private Scheduler withPending(List<VmOwner.Report> reports) {
        Scheduler scheduler =
                new Scheduler(
                        cluster.store().current(),
                        reports.stream().map(VmOwner.Report::load).toList());
        Set<String> measured = new HashSet<>();
        reports.forEach(report -> measured.addAll(report.starting()));
        pending.forEach((id, choice) ->
                scheduler.assume(choice.vm(), choice.node(), measured.contains(id)));
        return scheduler;
    }
}
