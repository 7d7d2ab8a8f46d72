package io.queztl.cluster.view;

import io.queztl.api.ForkOptions;
import io.queztl.api.RestoreOptions;
import io.queztl.api.SnapshotDetails;
import io.queztl.api.SnapshotInfo;
import io.queztl.api.SnapshotService;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.content.DataPeer;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.VmRecord;
import io.queztl.node.Route;
import io.queztl.node.VmRouter;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The snapshots of all members. A snapshot is on one node, and VMs that start from it start there.
 * The cluster's state knows nothing of snapshots.
 */
final class ClusterSnapshots implements SnapshotService {
    private final Cluster cluster;
    private final VmRouter router;
    private final Function<String, VmOwner> owners;

    ClusterSnapshots(Cluster cluster, VmRouter router, Function<String, VmOwner> owners) {
        this.cluster = cluster;
        this.router = router;
        this.owners = owners;
    }

    private static String member(Route route) {
        return Objects.requireNonNull(route.member());
    }

    private SnapshotService of(String node) {
        return VmLocator.node(cluster, node).snapshots();
    }

    private <T> Map<String, T> askAll(Survey.Question<T> question) {
        try {
            return Survey.ask(cluster, cluster.store().current().members().keySet(), question);
        } catch (InterruptedException e) {
            throw ClusterNode.interrupted(e);
        }
    }

    private Map<String, List<String>> names() {
        return askAll(node -> owners.apply(node).snapshotNames());
    }

    /** Returns the node that has a snapshot; this one, which reports the error, if none has. */
    private String holder(String snapshot) {
        if (SnapshotStore.of(cluster.home()).has(snapshot)) {
            return cluster.self();
        }
        List<String> holders = new ArrayList<>();
        names().forEach((node, names) -> {
            if (names.contains(snapshot)) {
                holders.add(node);
            }
        });
        if (holders.size() > 1) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "each of the nodes %s has a snapshot '%s'; run the command on the node that you mean."
                            .formatted(String.join(", ", holders), snapshot));
        }
        return holders.isEmpty() ? cluster.self() : holders.getFirst();
    }

    @Override
    public Operation.Taken take(String vm, @Nullable String name, boolean full) {
        return router.callUnchecked(
                vm,
                (route, key) ->
                        route.node().snapshots().take(key, uniqueName(route, key, name), full));
    }

    /** Returns a name that no other node has; null if the VM's runner can choose one. */
    private @Nullable String uniqueName(Route route, String vm, @Nullable String requested) {
        Set<String> all = new HashSet<>();
        Set<String> elsewhere = new HashSet<>();
        for (Map.Entry<String, List<String>> each : names().entrySet()) {
            all.addAll(each.getValue());
            if (each.getKey().equals(route.member())) {
                continue;
            }
            elsewhere.addAll(each.getValue());
            if (requested != null && each.getValue().contains(requested)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "there is a snapshot '%s' already, on node '%s'; choose another name."
                                .formatted(requested, each.getKey()));
            }
        }
        if (requested != null || elsewhere.isEmpty()) {
            return requested;
        }
        String prefix = route.node().resolve(vm).name() + "-";
        if (elsewhere.stream().noneMatch(name -> name.startsWith(prefix))) {
            return null;
        }
        int number = 1;
        while (all.contains(prefix + number)) {
            number++;
        }
        return prefix + number;
    }

    @Override
    public List<SnapshotInfo> list() {
        List<SnapshotInfo> all = new ArrayList<>();
        askAll(node -> of(node).list())
                .forEach((node, list) ->
                        list.forEach(
                                snapshot -> all.add(snapshot.on(node, vmName(snapshot, node)))));
        all.sort(Comparator.comparing(SnapshotInfo::name));
        return all;
    }

    /** The VM may have migrated away from its snapshot. */
    private String vmName(SnapshotInfo snapshot, String node) {
        return snapshot.vmId() instanceof String id
                        && cluster.store().current().vms().get(id) instanceof VmRecord vm
                        && !vm.node().equals(node)
                ? vm.name()
                : snapshot.vm();
    }

    @Override
    public SnapshotDetails inspect(String snapshot) {
        return of(holder(snapshot)).inspect(snapshot);
    }

    @Override
    public void remove(String snapshot) {
        of(holder(snapshot)).remove(snapshot);
    }

    @Override
    public String restore(String snapshot, RestoreOptions options, Consumer<String> progress)
            throws IOException, InterruptedException {
        return owners.apply(holder(snapshot)).restore(snapshot, options, cluster.self(), progress);
    }

    @Override
    public List<String> fork(
            String vm, ForkOptions options, Consumer<String> progress, Consumer<String> started)
            throws IOException, InterruptedException {
        return router.call(
                vm,
                (route, key) ->
                        owners.apply(member(route))
                                .fork(key, options, cluster.self(), progress, started));
    }

    @Override
    public String rollback(
            String snapshot, String vm, Consumer<String> progress, @Nullable Boolean fromOtherVm)
            throws IOException, InterruptedException {
        return router.call(
                vm,
                (route, key) -> {
                    if (route.id() != null
                            && !owners.apply(member(route)).snapshotNames().contains(snapshot)) {
                        String holder = holder(snapshot);
                        of(holder).inspect(snapshot);
                        progress.accept(
                                "queztl: moving snapshot '%s' from node '%s' ..."
                                        .formatted(snapshot, holder));
                        cluster.peers()
                                .service(holder, DataPeer.class)
                                .sendSnapshot(snapshot, member(route), 0, _ -> {});
                    }
                    return route.node().snapshots().rollback(snapshot, key, progress, fromOtherVm);
                });
    }
}
