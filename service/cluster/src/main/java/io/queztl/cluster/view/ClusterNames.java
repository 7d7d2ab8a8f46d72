package io.queztl.cluster.view;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.VmUpdate;
import io.queztl.base.CommandException;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.Log;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The VM names of the cluster at one moment: those of the records, and those that the members
 * report. Only a commit makes a name unique; this also avoids the names of VMs without a record.
 */
final class ClusterNames {
    private final Cluster cluster;
    private final Map<String, String> nodesByName = new HashMap<>();

    /** A stopped VM that has given up its name. */
    record Displaced(String node, String id, String name, String newName) {}

    private ClusterNames(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Collects the names. Members first drop the records of the VMs that they have deleted. */
    static ClusterNames gather(Cluster cluster) throws InterruptedException {
        ClusterState before = cluster.store().current();
        Map<String, Set<String>> reported =
                Survey.ask(
                        cluster,
                        before.members().keySet(),
                        node -> Set.copyOf(owner(cluster, node).names()));
        Set<String> outdated = new HashSet<>();
        for (VmRecord vm : before.vms().values()) {
            Set<String> names = reported.get(vm.node());
            if (names != null && vm.migration() == null && !names.contains(vm.name())) {
                outdated.add(vm.node());
            }
        }
        ClusterState state = before;
        if (!outdated.isEmpty()) {
            Survey.ask(
                    cluster,
                    outdated,
                    node -> {
                        owner(cluster, node).reconcile();
                        return node;
                    });
            state = latestIfPossible(cluster);
        }
        ClusterNames all = new ClusterNames(cluster);
        reported.forEach((node, names) -> names.forEach(name -> all.nodesByName.put(name, node)));
        state.vms().values().forEach(vm -> all.nodesByName.put(vm.name(), vm.node()));
        return all;
    }

    private static ClusterState latestIfPossible(Cluster cluster) throws InterruptedException {
        try {
            return cluster.store().latest();
        } catch (CommandException e) {
            return cluster.store().current(); // a VM without a record needs no quorum
        }
    }

    private static VmOwner owner(Cluster cluster, String node) {
        return cluster.peers().service(node, VmOwner.class);
    }

    /** Returns the names of the VMs on other nodes. */
    Set<String> elsewhere() {
        return nodesByName.keySet().stream()
                .filter(name -> !cluster.self().equals(nodesByName.get(name)))
                .collect(Collectors.toSet());
    }

    /** Returns the first free name that is a prefix and a number, and counts it as taken. */
    String takeFree(String prefix) {
        for (int number = 1; ; number++) {
            if (nodesByName.putIfAbsent(prefix + number, cluster.self()) == null) {
                return prefix + number;
            }
        }
    }

    /** Returns whether any VM has a name. */
    boolean isTaken(String name) {
        return nodesByName.containsKey(name);
    }

    /** Refuses a name that a VM has. */
    void requireFree(String name) {
        if (nodesByName.get(name) instanceof String node) {
            throw VmChange.taken(name, node);
        }
    }

    /**
     * Renames the stopped VM that has a name, as a node without a cluster does for {@code run}.
     *
     * @throws CommandException if that VM is running or starting, or its node is silent
     */
    Displaced displace(String name) throws IOException, InterruptedException {
        String node = nodesByName.getOrDefault(name, cluster.self());
        Node holder = VmLocator.node(cluster, node);
        VmInfo vm;
        try {
            vm = holder.find(name);
        } catch (CommandException e) {
            throw VmChange.taken(name, node);
        }
        if (vm == null || vm.active() || vm.id() == null) {
            throw VmChange.taken(name, node);
        }
        String free = takeFree(name + "-");
        if (!RuntimeFolder.NAME.matcher(free).matches()) {
            free = takeFree("vm");
        }
        owner(cluster, node).update(vm.id(), VmUpdate.NONE.withName(free));
        return new Displaced(node, vm.id(), name, free);
    }

    /** Gives a VM its name back, if possible, because the new VM has not come into being. */
    void undo(Displaced vm) throws InterruptedException {
        try {
            owner(cluster, vm.node()).update(vm.id(), VmUpdate.NONE.withName(vm.name()));
        } catch (CommandException | IOException e) {
            Log.warn(
                    ClusterNames.class,
                    "cannot give VM '%s' its name back".formatted(vm.name()),
                    e,
                    "find it with 'queztl ps -a', and use 'queztl rename'");
        }
    }
}
