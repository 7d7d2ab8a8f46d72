package io.queztl.cluster.scheduler;

import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.VmRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A working copy of which VM is on which node, with indexes for the placement rules. A VM that is
 * migrating is on both of its nodes.
 */
final class Layout {
    /** A VM on a node. */
    record Resident(Workload vm, Site site) {}

    private final Map<String, Site> sites = new LinkedHashMap<>();
    private final Map<String, List<Resident>> byId;
    private final Map<String, List<Resident>> byName;
    private final Map<String, List<Resident>> byAffinity = new HashMap<>();
    private final Map<String, List<Resident>> byAntiAffinity = new HashMap<>();

    Layout(ClusterState state, List<NodeLoad> loads) {
        byId = HashMap.newHashMap(state.vms().size());
        byName = HashMap.newHashMap(state.vms().size());
        for (NodeLoad load : loads) {
            Member member = state.members().get(load.node());
            boolean drained = load.drained() || member != null && member.drained();
            sites.put(
                    load.node(),
                    new Site(load.node(), state.settings(), load.withDrained(drained)));
        }
        for (String name : new TreeSet<>(state.members().keySet())) {
            sites.computeIfAbsent(name, _ -> new Site(name, state.settings(), null));
        }
        for (VmRecord record : state.vms().values()) {
            Workload vm = Workload.of(record);
            if (sites.get(record.node()) instanceof Site site) {
                add(vm, site);
            }
            if (record.migration() != null
                    && sites.get(record.migration().target()) instanceof Site site) {
                add(vm, site);
            }
        }
    }

    /** Returns the nodes that answer in the order of their loads, and then the silent ones. */
    Collection<Site> sites() {
        return sites.values();
    }

    @Nullable Site site(String name) {
        return sites.get(name);
    }

    /** Returns where a VM is: nowhere if it is new. */
    List<Resident> residences(String id) {
        return byId.getOrDefault(id, List.of());
    }

    /** Returns the VM of a name, and the members of the group of that name. */
    List<Resident> named(String name) {
        return byName.getOrDefault(name, List.of());
    }

    /** Returns the VMs that have an affinity to a name. */
    List<Resident> attractedTo(String name) {
        return byAffinity.getOrDefault(name, List.of());
    }

    /** Returns the VMs that have an anti-affinity to a name. */
    List<Resident> repelledBy(String name) {
        return byAntiAffinity.getOrDefault(name, List.of());
    }

    /** Puts a VM on a node, whose load stays as it is. */
    Resident add(Workload vm, Site site) {
        Resident resident = new Resident(vm, site);
        site.vms.add(vm);
        forEachList(vm, list -> list.add(resident));
        return resident;
    }

    /** Undoes {@link #add}. */
    void remove(Resident resident) {
        String id = resident.vm().id();
        resident.site().vms.removeIf(vm -> vm.id().equals(id));
        forEachList(
                resident.vm(),
                list ->
                        list.removeIf(each ->
                                each.site() == resident.site() && each.vm().id().equals(id)));
    }

    private void forEachList(Workload vm, Consumer<List<Resident>> action) {
        action.accept(list(byId, vm.id()));
        for (String name : vm.names()) {
            action.accept(list(byName, name));
        }
        for (String name : vm.placement().affinity()) {
            action.accept(list(byAffinity, name));
        }
        for (String name : vm.placement().antiAffinity()) {
            action.accept(list(byAntiAffinity, name));
        }
    }

    private static List<Resident> list(Map<String, List<Resident>> index, String key) {
        return index.computeIfAbsent(key, _ -> new ArrayList<>(1));
    }
}
