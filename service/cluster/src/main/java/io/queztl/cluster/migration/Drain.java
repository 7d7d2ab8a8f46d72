package io.queztl.cluster.migration;

import io.queztl.api.StopOptions;
import io.queztl.api.cluster.DrainResult;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorDetail;
import io.queztl.cluster.scheduler.Decision;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.cluster.scheduler.Scheduler;
import io.queztl.cluster.scheduler.Workload;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.ClusterStore;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.Groups;
import io.queztl.cluster.state.VmRecord;
import io.queztl.cluster.view.Reasons;
import io.queztl.linux.Log;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Migrates the VMs of a node, one at a time, each to the best node that passes its check. */
final class Drain {
    /** How long to wait for a group that has a problem, and starts no member. */
    private static final long STUCK_SECONDS = 10;

    private final String node;
    private final MigrationSource source;
    private final ClusterStore store;
    private final Loads loads;
    private final MigrationOptions options;
    private final Consumer<MigrationProgress> progress;
    private final List<MigrationResult> migrated = new ArrayList<>();
    private final Map<String, String> failed = new TreeMap<>();
    private boolean cancelled;

    /** Measures the nodes that answer. */
    @FunctionalInterface
    interface Loads {
        List<NodeLoad> gather() throws InterruptedException;
    }

    Drain(
            String node,
            MigrationSource source,
            ClusterStore store,
            Loads loads,
            MigrationOptions options,
            Consumer<MigrationProgress> progress) {
        this.node = node;
        this.source = source;
        this.store = store;
        this.loads = loads;
        this.options = options;
        this.progress = progress;
    }

    DrainResult run() throws IOException, InterruptedException {
        Set<String> seen = new HashSet<>();
        // Listed again until nothing is new: a VM may have been starting or arriving.
        for (boolean found = true; found; ) {
            found = false;
            List<MigrationSource.Resident> residents = new ArrayList<>(source.residents());
            // A VM follows its partner, or stays and says why.
            residents.sort(Comparator.comparing(this::hasAffinity));
            failed.keySet()
                    .retainAll(residents.stream().map(MigrationSource.Resident::name).toList());
            // Members of groups come last, since their replacements start meanwhile.
            Groups groups = store.current().groups();
            for (MigrationSource.Resident vm :
                    residents.stream()
                            .sorted(
                                    Comparator.comparing(each ->
                                            each.id() != null && groups.groupOf(each.id()) != null))
                            .toList()) {
                if (seen.add(Objects.requireNonNullElse(vm.id(), vm.name()))) {
                    found = true;
                    migrate(vm);
                }
            }
        }
        for (String vm : source.sharedVms()) {
            failed.put(
                    vm,
                    "it runs on several nodes, and cannot migrate; stop it, or take a snapshot and restore it.");
        }
        return new DrainResult(migrated, failed, source.anchoredConnections());
    }

    boolean wasCancelled() {
        return cancelled;
    }

    private boolean hasAffinity(MigrationSource.Resident vm) {
        return vm.id() != null
                && store.current().vms().get(vm.id()) instanceof VmRecord record
                && !record.placement().affinity().isEmpty();
    }

    private void migrate(MigrationSource.Resident vm) throws IOException, InterruptedException {
        String id = vm.id();
        if (id == null) {
            failed.put(vm.name(), "it is not persistent; stop it, or wait for its end.");
        } else if (cancelled) {
            failed.put(vm.name(), "the drain was cancelled.");
        } else if (store.current().groups().groupOf(id) instanceof Group group) {
            awaitReplacement(vm.name(), id, group.policy());
        } else {
            try {
                VmRecord record = store.current().vms().get(id);
                Decision target =
                        target(
                                new Workload(
                                        id,
                                        vm.name(),
                                        vm.demand(),
                                        record == null
                                                ? PlacementSpec.DEFAULT
                                                : record.placement()),
                                "kvm".equals(vm.accelerator()));
                migrated.add(source.migrate(id, target.require(), options, progress));
                Reasons.record(
                        store,
                        id,
                        target.require(),
                        new VmRecord.Reason(
                                "node '%s' was drained; %s".formatted(node, target.reason()),
                                record != null && record.isMovable()));
            } catch (CommandException e) {
                failed.put(vm.name(), String.valueOf(e.getMessage()));
                cancelled = e.detail() == ErrorDetail.MIGRATION_CANCELLED;
            }
        }
    }

    /** A member is not migrated: its group starts another, and then deletes it. */
    private void awaitReplacement(String name, String id, GroupPolicy policy)
            throws InterruptedException {
        long begun = System.nanoTime();
        // Both the template and the member may use the start timeout.
        long limit =
                2L * policy.startTimeoutSeconds()
                        + policy.drainTimeoutSeconds()
                        + StopOptions.DEFAULT_GRACE_SECONDS;
        for (ClusterState state = store.current();
                state.groups().groupOf(id) instanceof Group group;
                state = store.await(state.index(), Duration.ofSeconds(1))) {
            long waited = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begun);
            boolean stuck =
                    group.status().problem() != null
                            && group.serving().size() == group.status().members().size();
            if (waited > (stuck ? STUCK_SECONDS : limit)) {
                failed.put(
                        name,
                        "no other member serves in its place yet; see 'queztl group inspect %s'."
                                .formatted(group.name()));
                return;
            }
        }
    }

    /** A guest under KVM goes to the software CPU only if no node can continue it under KVM. */
    private Decision target(Workload vm, boolean underKvm)
            throws IOException, InterruptedException {
        List<NodeLoad> measured = loads.gather();
        if (underKvm && options.accelerator() == null) {
            try {
                return target(vm, measured, AcceleratorChoice.KVM);
            } catch (CommandException e) {
                Log.debug(Drain.class, "the search for a node with a suitable KVM", e);
            }
        }
        return target(vm, measured, options.accelerator());
    }

    private Decision target(
            Workload vm, List<NodeLoad> measured, @Nullable AcceleratorChoice accelerator)
            throws IOException, InterruptedException {
        Set<String> excluded = new HashSet<>(Set.of(node));
        MigrationOptions check =
                new MigrationOptions(
                        true,
                        options.postCopy(),
                        options.lingerSeconds(),
                        options.bytesPerSecond(),
                        options.shared(),
                        accelerator);
        CommandException refusal = null;
        while (true) {
            Decision best =
                    new Scheduler(store.current(), measured)
                            .evacuate(vm, name -> !excluded.contains(name));
            if (best.node() == null && refusal != null) {
                throw refusal;
            }
            String target = best.require();
            try {
                source.migrate(vm.id(), target, check, _ -> {});
                return best;
            } catch (CommandException e) {
                refusal = refusal == null ? e : refusal;
                excluded.add(target);
            }
        }
    }
}
