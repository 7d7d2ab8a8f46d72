package io.queztl.cluster.view;

import io.queztl.api.DeviceSet;
import io.queztl.api.ForkOptions;
import io.queztl.api.RestoreOptions;
import io.queztl.api.SnapshotService;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.api.VmRef;
import io.queztl.api.VmUpdate;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.network.VmNetworking;
import io.queztl.cluster.scheduler.Demand;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.cluster.storage.RootDisks;
import io.queztl.node.DevicePlan;
import io.queztl.node.HostPower;
import io.queztl.node.LocalNode;
import io.queztl.node.VmPresence;
import io.queztl.node.VmRegistry;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** This member's {@link VmOwner}. */
final class OwnVms implements VmOwner {
    /** How long a report waits for the VMs, so that one that hangs does not delay placement. */
    private static final Duration VM_ANSWER = Duration.ofMillis(600);

    private final Cluster cluster;
    private final LocalNode local;
    private final VmAdmission admission;
    private final RecordKeeper records;
    private final RootDisks roots;

    OwnVms(Cluster cluster, Instant joined, RootDisks roots) {
        this.roots = roots;
        this.cluster = cluster;
        local = cluster.local();
        admission = new VmAdmission(cluster);
        records = new RecordKeeper(cluster, joined, admission::isInFlight);
    }

    @Override
    public @Nullable VmPresence presence(String vm) {
        return local.presence(vm);
    }

    @Override
    public List<VmInfo> list(boolean all, Consumer<String> accepted)
            throws IOException, InterruptedException {
        accepted.accept(cluster.self());
        return local.list(all, Duration.ofSeconds(new Operation.Info().seconds()));
    }

    @Override
    public List<String> names() throws IOException {
        List<String> names = new ArrayList<>(admission.names());
        names.addAll(local.runningNames());
        local.store().unsorted().forEach(vm -> names.add(vm.title()));
        return names;
    }

    @Override
    public List<String> snapshotNames() {
        return SnapshotStore.of(cluster.home()).names();
    }

    @Override
    public Report report() throws IOException, InterruptedException {
        Map<String, Demand> starting = admission.demands();
        List<VmInfo> running = local.list(false, cluster.scaled(VM_ANSWER));
        NodeLoad load = LoadMeter.measure(cluster, running, starting);
        return new Report(
                load,
                List.copyOf(starting.keySet()),
                running.stream().flatMap(vm -> Stream.ofNullable(vm.id())).toList(),
                CommonCpu.ofThisNode(load.kvm()));
    }

    @Override
    public boolean stopGuests(Consumer<String> progress) throws IOException, InterruptedException {
        Object lock = new Object();
        return new HostPower(local)
                .stop(line -> {
                    synchronized (lock) {
                        progress.accept(line);
                    }
                });
    }

    @Override
    public void allowGuests() throws IOException {
        new HostPower(local).start();
    }

    @Override
    public void reconcile() throws InterruptedException {
        records.reconcile();
    }

    @Override
    public String register(String vm) throws InterruptedException {
        StoredVm stored = local.store().get(local.resolve(vm).persistentId());
        if (!cluster.store().current().vms().containsKey(stored.id())) {
            ClusterNames.gather(cluster); // frees the name if its holder has been deleted
        }
        records.register(stored);
        return stored.id();
    }

    @Override
    public VmInfo create(String id, VmDefinition vm, String origin)
            throws IOException, InterruptedException {
        roots.admit(
                id,
                vm,
                _ -> {},
                rooted ->
                        admission.admit(
                                new VmAdmission.Request(id, rooted, origin, false),
                                _ -> {},
                                (_, named) -> local.create(named, id, _ -> {}).title()));
        return local.get(id);
    }

    @Override
    public String run(String id, VmDefinition vm, String origin, Consumer<String> progress)
            throws IOException, InterruptedException {
        return roots.admit(
                id,
                vm,
                progress,
                rooted ->
                        admission.admit(
                                new VmAdmission.Request(id, rooted, origin, true),
                                progress,
                                (_, named) ->
                                        named.autoRemove()
                                                ? local.run(named, progress)
                                                : local.run(named, id, _ -> {}, progress)));
    }

    @Override
    public VmInfo update(String vm, VmUpdate change) throws IOException, InterruptedException {
        if (change.ha() instanceof PlacementSpec.Ha ha) {
            StoredVm stored = local.store().get(local.resolve(vm).persistentId());
            new FailoverRequests(cluster).setMode(stored, ha);
            return update(vm, change.withHa(null));
        }
        String name = change.name();
        VmRef current = local.resolve(vm);
        if (name == null || name.equals(current.name())) {
            return local.update(vm, change);
        }
        VmStore.checkName(name);
        ClusterNames.gather(cluster).requireFree(name);
        VmRecord record = cluster.store().current().vms().get(current.key());
        return record == null
                ? local.update(vm, change)
                : records.rename(record, name, () -> local.update(record.id(), change));
    }

    @Override
    public VmInfo updateDevices(String vm, VmUpdate change, String origin)
            throws IOException, InterruptedException {
        StoredVm stored = local.store().get(local.resolve(vm).persistentId());
        // Failover restricts the devices, so it ends first and begins last.
        if (change.ha() == PlacementSpec.Ha.OFF) {
            new FailoverRequests(cluster).setMode(stored, PlacementSpec.Ha.OFF);
        }
        try {
            if (change.changesDevices()) {
                changeDevices(
                        stored,
                        VmUpdate.NONE.adding(change.add()).removing(change.remove()),
                        origin);
            }
            if (change.storage() instanceof String pool) {
                roots.move(stored, pool);
            }
        } finally {
            records.reconcile();
        }
        return update(
                stored.id(),
                change.adding(DeviceSet.NONE).removing(DeviceSet.NONE).withStorage(null));
    }

    /**
     * The VM's process finds its addresses and ports in the cluster's plan, so that changes first.
     */
    private void changeDevices(StoredVm vm, VmUpdate change, String origin)
            throws IOException, InterruptedException {
        if (!cluster.store().current().vms().containsKey(vm.id())) {
            local.update(vm.id(), change);
            return;
        }
        ClusterState state = cluster.store().latest();
        if (state.vms().get(vm.id()) instanceof VmRecord record) {
            VmChange.requireAtRest(state, record, cluster.self());
        }
        DevicePlan _ = DevicePlan.of(cluster.home(), vm, change);
        VmNetworking networking = new VmNetworking(cluster);
        try {
            DeviceSet ports =
                    DeviceSet.NONE.withPorts(change.remove().ports().toArray(String[]::new));
            if (!ports.isEmpty()) {
                networking.releasePorts(vm.id(), PublishedPorts.parse(ports.ports()));
                local.update(vm.id(), VmUpdate.NONE.removing(ports));
            }
            networking.reserve(vm.id(), DevicePlan.alone(cluster.home(), change.add()), origin);
            local.update(vm.id(), change.removing(change.remove().withPorts()));
        } finally {
            networking.releaseUnused(
                    vm.id(),
                    VmSpecJson.read(vm.description(), cluster.home()),
                    state.networks().reservation(vm.id()));
        }
    }

    @Override
    public String restore(
            String snapshot, RestoreOptions options, String origin, Consumer<String> progress)
            throws IOException, InterruptedException {
        return snapshots(origin).restore(snapshot, options, progress);
    }

    @Override
    public List<String> fork(
            String vm,
            ForkOptions options,
            String origin,
            Consumer<String> progress,
            Consumer<String> started)
            throws IOException, InterruptedException {
        return snapshots(origin).fork(vm, options, progress, started);
    }

    private SnapshotService snapshots(String origin) {
        return local.snapshots(registry(VmStore::newId, origin, true));
    }

    /**
     * Returns the registry for VMs that start from a saved state.
     *
     * @param displace take the name from a stopped VM
     */
    VmRegistry registry(Supplier<String> ids, String origin, boolean displace) {
        return new VmRegistry() {
            @Override
            public String run(VmDefinition vm, Consumer<String> progress, Creation creation)
                    throws IOException, InterruptedException {
                return admission.admit(
                        new VmAdmission.Request(ids.get(), vm, origin, displace),
                        progress,
                        creation);
            }

            @Override
            public void refresh() throws InterruptedException {
                ClusterNames _ = ClusterNames.gather(cluster);
            }

            @Override
            public Set<String> namesElsewhere() throws InterruptedException {
                return ClusterNames.gather(cluster).elsewhere();
            }
        };
    }
}
