package io.queztl.cluster.view;

import io.queztl.api.VmInfo;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Merges the members' lists of VMs. */
final class VmLists {
    private VmLists() {}

    /**
     * Returns each VM once: the active ones by name, then the others, newest first.
     *
     * @param answers by node; a silent node has none
     * @param before the state before the nodes were asked
     * @param after the state after they had answered
     */
    static List<VmInfo> merge(
            Map<String, List<VmInfo>> answers, ClusterState before, ClusterState after) {
        List<VmInfo> vms = new ArrayList<>();
        Map<String, VmInfo> persistent = new HashMap<>();
        answers.forEach((node, list) -> {
            for (VmInfo vm : list) {
                if (vm.id() == null) {
                    vms.add(vm.on(node));
                } else {
                    persistent.merge(vm.id(), vm.on(node), VmLists::livelier);
                }
            }
        });
        for (VmRecord record : after.vms().values()) {
            if (persistent.containsKey(record.id())) {
                continue;
            }
            VmRecord.Migration migration = record.migration();
            VmRecord earlier = before.vms().getOrDefault(record.id(), record);
            if (after.failovers().explain(record) instanceof String progress) {
                persistent.put(record.id(), VmRecords.failingOver(record, progress));
            } else if (!answers.containsKey(record.node())
                    || migration != null && !answers.containsKey(migration.target())) {
                persistent.put(record.id(), VmRecords.unknown(record));
            } else if (migration != null || !earlier.node().equals(record.node())) {
                persistent.put(record.id(), VmRecords.migrating(record));
            }
        }
        vms.addAll(persistent.values());
        List<VmInfo> stopped = new ArrayList<>(vms.stream().filter(vm -> !vm.active()).toList());
        vms.removeIf(vm -> !vm.active());
        vms.sort(Comparator.comparing(VmInfo::name));
        record Dated(Instant created, VmInfo vm) {}
        stopped.stream()
                .map(vm -> new Dated(created(vm), vm))
                .sorted(Comparator.comparing(Dated::created).reversed())
                .forEachOrdered(each -> vms.add(each.vm()));
        return vms;
    }

    /** At a hand-over, both nodes may list a VM. */
    private static VmInfo livelier(VmInfo one, VmInfo other) {
        return rank(other) > rank(one) ? other : one;
    }

    private static int rank(VmInfo vm) {
        return vm.state().equals("running") ? 2 : vm.active() ? 1 : 0;
    }

    private static Instant created(VmInfo vm) {
        return vm.created() == null ? Instant.EPOCH : Instant.parse(vm.created());
    }
}
