package io.queztl.cluster.view;

import io.queztl.api.VmInfo;
import io.queztl.api.cluster.NodeLending;
import io.queztl.base.files.KvmVerdict;
import io.queztl.base.files.MemoryPromise;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.VmShares;
import io.queztl.cluster.scheduler.Demand;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.UsableMemory;
import io.queztl.node.HostPower;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Measures the load of this node. */
final class LoadMeter {
    private static final Path KVM = Path.of("/dev/kvm");

    private LoadMeter() {}

    /**
     * Returns the load.
     *
     * @param running the VMs that have a control socket
     * @param starting the new VMs that the daemon is creating, by id
     */
    static NodeLoad measure(Cluster cluster, List<VmInfo> running, Map<String, Demand> starting)
            throws IOException {
        Map<String, VmRecord> records = cluster.store().current().vms();
        // The host's free memory does not show what these VMs are about to use.
        Map<String, Demand> expected = new HashMap<>(starting);

        long cpus = 0;
        long memory = 0;
        for (StoredVm vm : cluster.local().store().unsorted()) {

            VmRecord record = records.get(vm.id());

            if (record != null && vm.running()) {
                expected.put(vm.id(), demand(record));
            } else if (record != null && !starting.containsKey(vm.id()) && vm.run() == null) {
                // Counted, so that VMs which are created first and started later are spread.
                cpus += record.cpus();
                memory += record.memoryBytes();
            }
        }
        for (VmRecord record : records.values()) {
            if (record.migration() != null && record.migration().target().equals(cluster.self())) {
                expected.put(record.id(), demand(record));
            } else if (record.placement().failsOver()
                    && record.node().equals(cluster.self())
                    && cluster.local().store().folder(record.id()) == null) {
                expected.put(record.id(), demand(record)); // it is failing over to this node
            }
        }
        long promised = 0;
        for (VmInfo vm : running) {
            if (vm.cpus() != null && vm.memoryBytes() != null) {
                expected.remove(vm.key());
                int nodes = VmShares.nodesOf(cluster.local(), vm);
                cpus += vm.cpus() / nodes;
                memory += vm.memoryBytes() / nodes;
                promised += vm.memoryBytes() / nodes + MemoryPromise.PROCESS_BYTES;
            }
        }
        for (NodeLending.Share share : cluster.shares().list()) {
            cpus += share.cpus();
            memory += share.memoryBytes();
            promised += share.memoryBytes() + MemoryPromise.PROCESS_BYTES;
        }
        UsableMemory usable = UsableMemory.measure();
        long free = usable.availableBytes();
        if (MemoryPromise.applies(cluster.home(), usable)) {
            // The RAM of the expected VMs is subtracted below.
            promised += expected.size() * MemoryPromise.PROCESS_BYTES;
            free = Math.min(free, MemoryPromise.room(usable.totalBytes(), promised));
        }
        NodeLoad load =
                new NodeLoad(
                        cluster.self(),
                        HostPower.isStopping(cluster.home()),
                        Files.isReadable(KVM)
                                && Files.isWritable(KVM)
                                && !KvmVerdict.isUnusable(cluster.home()),
                        Runtime.getRuntime().availableProcessors(),
                        usable.totalBytes(),
                        cpus,
                        memory,
                        free);
        for (Demand vm : expected.values()) {
            load = load.plus(vm);
        }
        return load;
    }

    private static Demand demand(VmRecord vm) {
        return new Demand(vm.cpus(), vm.memoryBytes());
    }
}
