package io.queztl.daemon;

import io.queztl.api.cluster.AsidePeer;
import io.queztl.base.json.Json;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Failovers;
import io.queztl.cluster.state.VmRecord;
import io.queztl.docker.cluster.Engine;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * What the daemon's front ends read of the cluster beyond {@code Node}. It lives as long as the
 * daemon, and has an empty state while the node is no member.
 */
public final class DaemonPart {
    private final AtomicLong migrated = new AtomicLong();
    private final AtomicLong failedOver = new AtomicLong();
    private volatile @Nullable Engine engine;
    private volatile @Nullable Cluster cluster;

    /** A migration in progress. The components are JSON keys of REST. */
    public record Migration(String id, String vm, String source, String target) {}

    DaemonPart() {}

    /** Sets the Docker engine that other members can call; before the node joins. */
    void offer(Engine own) {
        engine = own;
    }

    /** Returns the part of one membership. */
    ClusterPart join(Cluster joined) {
        joined.peerServer().add(Engine.class, Objects.requireNonNull(engine));
        joined.peerServer().add(AsidePeer.class, AsideRoutes.peer(joined.home()));
        cluster = joined;
        return new ClusterPart() {
            private ClusterState seen = joined.store().current();

            @Override
            public void reconcile(ClusterState state) {
                if (state.index() != seen.index()) {
                    migrated.addAndGet(migrationsBetween(seen, state));
                    failedOver.addAndGet(failoversBetween(seen, state));
                    seen = state;
                }
            }

            @Override
            public void close() {
                cluster = null;
            }
        };
    }

    private static long migrationsBetween(ClusterState before, ClusterState after) {
        return after.vms().values().stream()
                .filter(vm -> {
                    VmRecord earlier = before.vms().get(vm.id());
                    return earlier != null
                            && !earlier.node().equals(vm.node())
                            && before.failovers().since(vm.id())
                                    == after.failovers().since(vm.id());
                })
                .count();
    }

    private static long failoversBetween(ClusterState before, ClusterState after) {
        Failovers old = before.failovers();
        Failovers now = after.failovers();
        return now.vms().keySet().stream()
                .filter(vm -> before.vms().containsKey(vm) && after.vms().containsKey(vm))
                .filter(vm ->
                        !now.isPending(vm) && (old.isPending(vm) || old.since(vm) < now.since(vm)))
                .count();
    }

    /** Null while the node is no member. */
    @Nullable Cluster cluster() {
        return cluster;
    }

    /** This node's copy of the state. */
    ClusterState state() {
        Cluster now = cluster;
        return now == null ? ClusterState.EMPTY : now.store().current();
    }

    /** The migrations between nodes that are in progress, by the VM's name. */
    List<Migration> migrations() {
        List<Migration> all = new ArrayList<>();
        for (VmRecord vm : state().vms().values()) {
            if (vm.migration() != null) {
                all.add(new Migration(vm.id(), vm.name(), vm.node(), vm.migration().target()));
            }
        }
        all.sort(Comparator.comparing(Migration::vm));
        return all;
    }

    /** How many migrations between nodes this daemon has seen complete. */
    long migrated() {
        return migrated.get();
    }

    /** How many failovers this daemon has seen complete. */
    long failedOver() {
        return failedOver.get();
    }

    /** How many VMs are failing over, or waiting to. */
    int failingOver() {
        ClusterState state = state();
        return (int)
                state.vms().values().stream()
                        .filter(vm -> state.failovers().explain(vm) != null)
                        .count();
    }

    /** Returns the id of a VM of the cluster that has a label, or null. */
    @Nullable String withLabel(String key, String value) {
        for (VmRecord vm : state().vms().values()) {
            if (vm.definition().contains(key) && value.equals(label(vm, key))) {
                return vm.id();
            }
        }
        return null;
    }

    private static @Nullable Object label(VmRecord vm, String key) {
        try {
            return Json.parse(vm.definition()) instanceof Map<?, ?> definition
                            && definition.get("labels") instanceof Map<?, ?> labels
                    ? labels.get(key)
                    : null;
        } catch (Json.SyntaxException e) {
            return null;
        }
    }
}
