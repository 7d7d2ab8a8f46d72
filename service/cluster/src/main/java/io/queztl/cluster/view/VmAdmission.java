package io.queztl.cluster.view;

import io.queztl.api.VmDefinition;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.Creations;
import io.queztl.cluster.network.VmNetworking;
import io.queztl.cluster.scheduler.Demand;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.Log;
import io.queztl.node.VmRegistry;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Creates VMs on this node: name, record, addresses and ports, and then the folder. The daemon that
 * makes the folder also commits the record, so it alone can tell a record whose VM is still to
 * come. After a crash, the marks of {@link Creations} show which never came.
 */
final class VmAdmission {
    private final Cluster cluster;
    private final Map<String, VmDefinition> inFlight = new ConcurrentHashMap<>();

    /**
     * A request for a VM.
     *
     * @param origin the member on which the user made it
     * @param displace take the name from a stopped VM
     */
    record Request(String id, VmDefinition vm, String origin, boolean displace) {}

    VmAdmission(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Returns whether a VM is being created. */
    boolean isInFlight(String id) {
        return inFlight.containsKey(id);
    }

    /** Returns the demands of the VMs that are being created, by id. */
    Map<String, Demand> demands() {
        Map<String, Demand> demands = new ConcurrentHashMap<>();
        inFlight.forEach((id, vm) -> demands.put(id, Demand.of(vm.spec())));
        return demands;
    }

    /** Returns the names that the VMs which are being created have been given. */
    List<String> names() {
        Map<String, VmRecord> records = cluster.store().current().vms();
        return inFlight.keySet().stream()
                .flatMap(id -> Stream.ofNullable(records.get(id)))
                .map(VmRecord::name)
                .toList();
    }

    /** Registers a VM, lets {@code creation} make it, and returns its name. */
    String admit(Request request, Consumer<String> progress, VmRegistry.Creation creation)
            throws IOException, InterruptedException {
        VmDefinition vm = CommonCpu.resolve(cluster, request.vm().withNode(null));
        String requested = vm.spec().name();
        if (requested != null) {
            VmStore.checkName(requested);
        }
        vm.validate();
        if (inFlight.putIfAbsent(request.id(), vm) != null) {
            throw new CommandException(ErrorCode.CONFLICT, "the VM is being created already.");
        }
        try {
            ClusterNames names = ClusterNames.gather(cluster);
            if (vm.autoRemove()) {
                return creation.create(request.id(), vm.named(transientName(requested, names)));
            }
            return admitPersistent(request, vm, names, progress, creation);
        } finally {
            inFlight.remove(request.id());
        }
    }

    private static String transientName(@Nullable String requested, ClusterNames names) {
        if (requested == null) {
            return names.takeFree("vm");
        }
        if (names.elsewhere().contains(requested)) {
            names.requireFree(requested);
        }
        return requested;
    }

    private String admitPersistent(
            Request request,
            VmDefinition vm,
            ClusterNames names,
            Consumer<String> progress,
            VmRegistry.Creation creation)
            throws IOException, InterruptedException {
        String requested = vm.spec().name();
        ClusterNames.Displaced displaced = null;
        if (requested != null && request.displace() && names.isTaken(requested)) {
            displaced = names.displace(requested);
        } else if (requested != null) {
            names.requireFree(requested);
        }
        VmRecord record = null;
        Creations creations = new Creations(cluster.home());
        try {
            creations.begin(request.id());
            record = register(request.id(), vm, names);
            new VmNetworking(cluster).reserve(request.id(), vm.spec(), request.origin());
            return creation.create(request.id(), vm.named(record.name()));
        } finally {
            if (cluster.local().store().folder(request.id()) == null) {
                rollBack(record, displaced, names);
            } else {
                creations.end(request.id());
                if (displaced != null) {
                    progress.accept(
                            "queztl: warning: the stopped VM '%s' has been renamed to '%s'; 'queztl rm %s' deletes it."
                                    .formatted(
                                            requested, displaced.newName(), displaced.newName()));
                }
            }
        }
    }

    private VmRecord register(String id, VmDefinition vm, ClusterNames names)
            throws InterruptedException {
        String requested = vm.spec().name();
        while (true) {
            String name = requested == null ? names.takeFree("vm") : requested;
            VmRecord record = VmRecords.of(id, name, cluster.self(), 0, vm, cluster.home());
            try {
                cluster.store().commit(new VmChange.AddVm(record));
                return record;
            } catch (CommandException e) {
                // Another start has just taken the free name.
                if (requested != null || e.code() != ErrorCode.CONFLICT) {
                    throw e;
                }
            }
        }
    }

    private void rollBack(
            @Nullable VmRecord record,
            ClusterNames.@Nullable Displaced displaced,
            ClusterNames names)
            throws InterruptedException {
        try {
            if (record != null) {
                cluster.store()
                        .commit(new VmChange.RemoveVm(record.id(), record.node(), record.epoch()));
            }
        } catch (CommandException e) {
            Log.debug(VmAdmission.class, "the removal of a record", e); // reconciled later
        }
        if (displaced != null) {
            names.undo(displaced);
        }
    }
}
