package io.queztl.cluster.view;

import io.queztl.api.Node;
import io.queztl.api.SnapshotService;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDetails;
import io.queztl.api.VmEvent;
import io.queztl.api.VmInfo;
import io.queztl.api.VmRef;
import io.queztl.api.VmUpdate;
import io.queztl.api.control.Follower;
import io.queztl.api.resource.NetworkService;
import io.queztl.api.resource.VolumeService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.network.ClusterNetworks;
import io.queztl.cluster.scheduler.Explanations;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmRecord;
import io.queztl.node.RoutingNode;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * The {@link Node} of a member's daemon, which reaches all VMs of the cluster. Only calls that take
 * a name need a quorum.
 */
public final class ClusterNode extends RoutingNode {
    /** How long a member that has accepted the request may take to list its VMs. */
    private static final Duration LISTING = Duration.ofSeconds(20);

    private final Cluster cluster;
    private final VmOwner own;
    private final VolumeService volumes;
    private final Placement placement;

    ClusterNode(Cluster cluster, VolumeService volumes, VmOwner own) {
        super(cluster.local(), new VmLocator(cluster));
        this.cluster = cluster;
        this.own = own;
        this.volumes = volumes;
        placement = new Placement(cluster, volumes);
    }

    private VmOwner owner(String node) {
        return node.equals(cluster.self()) ? own : cluster.peers().service(node, VmOwner.class);
    }

    /** Returns the error for a method that cannot throw InterruptedException. */
    static CommandException interrupted(InterruptedException e) {
        Thread.currentThread().interrupt();
        return new CommandException(
                ErrorCode.UNAVAILABLE, "interrupted while waiting for the other nodes.", e);
    }

    @Override
    public VmInfo create(VmDefinition definition) throws IOException {
        if (definition.autoRemove() || staysHere(definition)) {
            return cluster.local().create(definition).on(cluster.self());
        }
        try {
            return placement.place(
                    definition,
                    _ -> {},
                    (node, id, vm) -> owner(node).create(id, vm, cluster.self()).on(node));
        } catch (InterruptedException e) {
            throw interrupted(e);
        }
    }

    @Override
    public String run(VmDefinition definition, Consumer<String> progress)
            throws IOException, InterruptedException {
        if (staysHere(definition)) {
            return cluster.local().run(definition, progress);
        }
        return placement.place(
                definition,
                progress,
                (node, id, vm) -> owner(node).run(id, vm, cluster.self(), progress));
    }

    @Override
    public void start(String vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        try {
            super.start(vm, progress);
        } catch (CommandException e) {
            startAfterFailover(new FailoverRequests(cluster).awaitNode(vm, e, progress), progress);
        }
    }

    /** The VM's new node is starting it too, and one of the two starts is refused. */
    private void startAfterFailover(String id, Consumer<String> progress)
            throws IOException, InterruptedException {
        try {
            super.start(id, progress);
        } catch (CommandException e) {
            if (e.code() != ErrorCode.CONFLICT || !get(id).active()) {
                throw e;
            }
        }
    }

    @Override
    public void remove(String vm, boolean force) throws InterruptedException {
        try {
            super.remove(vm, force);
        } catch (CommandException e) {
            new FailoverRequests(cluster).abandon(vm, force, e);
        }
    }

    @Override
    public VmInfo update(String vm, VmUpdate change) throws IOException, InterruptedException {
        if (change.changesDevices() || change.storage() != null) {
            return router().call(
                            vm,
                            (route, key) ->
                                    route.named(
                                            owner(Objects.requireNonNull(route.member()))
                                                    .updateDevices(key, change, cluster.self())));
        }
        return router().call(
                        vm,
                        (route, key) ->
                                route.named(
                                        owner(Objects.requireNonNull(route.member()))
                                                .update(key, change)));
    }

    /** A VM that fails over can be started and removed without its node. */
    @Override
    public VmRef resolve(String vm) {
        try {
            return super.resolve(vm);
        } catch (CommandException e) {
            VmRecord record = recordIfSilent(vm, e);
            if (!FailoverRequests.isManagedWithoutItsNode(cluster.store().current(), record)) {
                throw e;
            }
            return new VmRef(record.id(), record.name());
        }
    }

    @Override
    public VmInfo get(String vm) {
        try {
            return super.get(vm);
        } catch (CommandException e) {
            return VmRecords.unknown(recordIfSilent(vm, e));
        }
    }

    @Override
    public VmDetails inspect(String vm) {
        VmDetails details = details(vm);
        VmInfo info = details.info();
        return details.explained(
                Explanations.of(
                        cluster.store().current(),
                        info.key(),
                        !info.state().equals(VmInfo.UNKNOWN)));
    }

    private VmDetails details(String vm) {
        try {
            return super.inspect(vm);
        } catch (CommandException e) {
            VmRecord record = recordIfSilent(vm, e);
            return new VmDetails(
                    VmRecords.unknown(record), VmRecords.definition(record, cluster.home()), null);
        }
    }

    private VmRecord recordIfSilent(String vm, CommandException failure) {
        VmRecord record =
                failure.code() == ErrorCode.UNAVAILABLE
                        ? VmLocator.record(cluster.store().current(), vm)
                        : null;
        if (record == null) {
            throw failure;
        }
        return record;
    }

    @Override
    public List<VmInfo> list(boolean all) throws IOException {
        ClusterState before = cluster.store().current();
        Set<String> accepted = ConcurrentHashMap.newKeySet();
        Survey<List<VmInfo>> others =
                Survey.start(
                        Survey.others(cluster),
                        node -> cluster.scaled(accepted.contains(node) ? LISTING : Survey.SHORT),
                        node -> owner(node).list(all, accepted::add));
        try {
            List<VmInfo> here = own.list(all, _ -> {});
            Map<String, List<VmInfo>> answers = others.answers();
            answers.put(cluster.self(), here);
            return VmLists.merge(answers, before, cluster.store().current());
        } catch (InterruptedException e) {
            throw interrupted(e);
        }
    }

    @Override
    public void watch(Instant from, Consumer<VmEvent> listener, Follower follower)
            throws IOException, InterruptedException {
        new EventMerge(cluster, from).watch(listener, follower);
    }

    @Override
    public SnapshotService snapshots() {
        return new ClusterSnapshots(cluster, router(), this::owner);
    }

    @Override
    public NetworkService networks() {
        return new ClusterNetworks(cluster);
    }

    @Override
    public VolumeService volumes() {
        return volumes;
    }
}
