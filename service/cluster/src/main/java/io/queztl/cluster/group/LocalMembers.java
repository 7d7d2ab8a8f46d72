package io.queztl.cluster.group;

import io.queztl.api.HostUsage;
import io.queztl.api.StopOptions;
import io.queztl.api.VmInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.group.Sighting.Condition;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.network.GroupNetworking;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupMember;
import io.queztl.cluster.state.GroupMember.Phase;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.Log;
import io.queztl.node.LocalNode;
import io.queztl.node.VmRegistry;
import io.queztl.store.network.Reservation;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Creates, watches and deletes the members that the state gives to this node. Each start and each
 * removal has a thread of its own, and is taken up again after a crash. Thread-safe.
 */
final class LocalMembers {
    /** How long a runner may take to say whether it is paused. */
    private static final Duration ANSWER = Duration.ofSeconds(3);

    private final Cluster cluster;
    private final LocalNode local;
    private final Templates templates;
    private final Function<String, VmRegistry> registries;
    private final ExecutorService threads;

    // all by the id of a VM
    private final Set<String> starting = ConcurrentHashMap.newKeySet();
    private final Set<String> leaving = ConcurrentHashMap.newKeySet();
    private final Map<String, String> failedStarts = new ConcurrentHashMap<>();
    private final Map<String, CpuWindow> cpus = new ConcurrentHashMap<>();
    private volatile Map<String, String> stalled = Map.of();

    /**
     * Whether VMs of a group may be here that the state does not know; only the part's thread uses
     * it.
     */
    private boolean straysPossible = true;

    @FunctionalInterface
    private interface Task {
        void run() throws IOException, InterruptedException;
    }

    /**
     * @param registries gives a VM with some id its record, addresses and name
     */
    LocalMembers(
            Cluster cluster,
            Templates templates,
            Function<String, VmRegistry> registries,
            ExecutorService threads) {
        this.cluster = cluster;
        this.templates = templates;
        this.registries = registries;
        this.threads = threads;
        local = cluster.local();
    }

    static long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    /** Returns the condition of a member. */
    Sighting sighting(String id) {
        // Read before the files: a start that ends in between has then left its VM.
        boolean isStarting = starting.contains(id);
        if (failedStarts.get(id) instanceof String failure && !leaving.contains(id)) {
            return Sighting.of(Condition.FAILED, failure);
        }
        StoredVm vm = local.store().find(id);
        if (isStarting || vm != null && vm.run() == null) {
            return Sighting.of(
                    Condition.PENDING,
                    vm == null ? "its node prepares the image and the template" : "");
        }
        if (vm == null) {
            return Sighting.of(Condition.ABSENT, "its VM has been deleted");
        }
        Sighting seen = Symptoms.of(vm, cluster.home());
        if (!vm.exists() || !vm.isHere()) {
            return Sighting.of(Condition.UNKNOWN, "its VM is no longer on its node");
        }
        if (seen.condition() != Condition.FAILED && stalled.get(id) instanceof String state) {
            return Sighting.of(Condition.UNKNOWN, "its VM is " + state);
        }
        return cpus.get(id) instanceof CpuWindow window
                ? new Sighting(seen.condition(), window.percent(nowMillis()), seen.detail())
                : seen;
    }

    void reconcile(ClusterState state) throws IOException, InterruptedException {
        Set<String> staying = new HashSet<>();
        for (Group group : state.groups().named().values()) {
            for (GroupMember member : group.status().members().values()) {
                if (member.nodeIn(state).equals(cluster.self())) {
                    follow(state, group, member);
                    if (member.phase() != Phase.DRAINING) {
                        staying.add(member.id());
                    }
                }
            }
        }
        failedStarts.keySet().retainAll(staying);
        measure(staying);
        deleteStrays(state);
    }

    private void follow(ClusterState state, Group group, GroupMember member) {
        String id = member.id();
        if (starting.contains(id)
                || state.vms().get(id) instanceof VmRecord record && record.migration() != null) {
            return;
        }
        StoredVm vm = local.store().find(id);
        if (member.phase() == Phase.DRAINING && vm != null) {
            // No link leads connections to a group without ports and networks, or reports on it.
            int seconds =
                    group.networking().equals(Reservation.NONE)
                            ? 0
                            : group.policy().drainTimeoutSeconds();
            spawn(leaving, id, () -> retire(vm, Duration.ofSeconds(seconds)));
        } else if (member.phase() == Phase.STARTING
                && (vm == null || vm.run() == null)
                && member.revision() == group.target().number()
                && !failedStarts.containsKey(id)) {
            spawn(starting, id, () -> start(group, member));
        }
    }

    private void spawn(Set<String> running, String id, Task task) {
        if (!running.add(id)) {
            return;
        }
        threads.execute(() -> {
            try {
                task.run();
            } catch (IOException | CommandException e) {
                if (CommandException.isLasting(e)) {
                    Log.warn(
                            LocalMembers.class,
                            "cannot start, stop or delete VM %.12s of a group".formatted(id),
                            e,
                            "it is tried again; see 'queztl group ls'");
                } else {
                    Log.debug(LocalMembers.class, "a step of a group's VM, which is repeated", e);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } finally {
                running.remove(id);
            }
        });
    }

    private void start(Group group, GroupMember member) throws InterruptedException {
        try {
            if (local.store().find(member.id()) != null) {
                local.remove(member.id(), true); // the last daemon died during its start
            }
            templates.start(group, member, registries.apply(member.id()));
        } catch (IOException | RuntimeException e) {
            // A missing quorum is no fault of the member.
            if (!(e instanceof CommandException known && known.code() == ErrorCode.UNAVAILABLE)) {
                failedStarts.put(member.id(), Symptoms.clause(e));
            }
        }
    }

    private void retire(StoredVm vm, Duration drainLimit) throws IOException, InterruptedException {
        if (vm.running()) {
            boolean _ = new GroupNetworking(cluster).awaitDrained(vm.id(), drainLimit);
            local.stop(vm.id(), StopOptions.within(StopOptions.DEFAULT_GRACE_SECONDS));
        }
        local.remove(vm.id(), true);
    }

    private void measure(Set<String> ids) throws IOException, InterruptedException {
        Map<String, String> states = new HashMap<>();
        Set<String> healthy = new HashSet<>();
        for (VmInfo vm :
                ids.isEmpty() ? List.<VmInfo>of() : local.list(false, cluster.scaled(ANSWER))) {
            if (!ids.contains(vm.key()) || starting.contains(vm.key())) {
                continue;
            }
            if (vm.state().equals("paused") || vm.state().equals(VmInfo.SILENT)) {
                states.put(vm.key(), vm.state());
            } else if ("healthy".equals(vm.health())
                    && vm.pid() != null
                    && vm.cpus() != null
                    && sample(vm.key(), vm.pid(), vm.cpus())) {
                healthy.add(vm.key());
            }
        }
        stalled = states;
        cpus.keySet().retainAll(healthy);
    }

    private boolean sample(String id, long pid, long vcpus) {
        try {
            long limit =
                    StoredDefinition.read(local.store().get(id), cluster.home())
                            .spec()
                            .limits()
                            .cpuPercent();
            double cores = limit == 0 ? (double) vcpus : Math.min((double) vcpus, limit / 100.0);
            long now = nowMillis();
            cpus.computeIfAbsent(id, _ -> new CpuWindow(now))
                    .add(now, HostUsage.of(pid).cpuSeconds(), cores);
            return true;
        } catch (IOException | CommandException e) {
            return false; // it has just ended
        }
    }

    /**
     * Deletes members that were replaced while this node was away, and template VMs of a killed
     * daemon.
     */
    private void deleteStrays(ClusterState state) throws InterruptedException {
        if (!straysPossible && state.groups().named().isEmpty()) {
            return;
        }
        boolean found = !state.groups().named().isEmpty() || !starting.isEmpty();
        for (StoredVm vm : local.store().unsorted()) {
            String id = vm.id();
            if (state.groups().groupOf(id) != null
                    || !MemberDefinitions.isOwned(id, vm.metadata().labels())) {
                continue;
            }
            found = true;
            if (!templates.isBooting(id)
                    && !starting.contains(id)
                    && !leaving.contains(id)
                    && vm.exists()
                    && cluster.store().latest().groups().groupOf(id) == null) {
                cluster.log()
                        .accept(
                                "deleting VM '%s', which its group no longer needs"
                                        .formatted(vm.title()));
                spawn(leaving, id, () -> retire(vm, Duration.ZERO));
            }
        }
        straysPossible = found;
    }
}
