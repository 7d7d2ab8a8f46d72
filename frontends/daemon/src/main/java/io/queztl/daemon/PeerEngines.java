package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.VmRecord;
import io.queztl.docker.cluster.ClusterEngines;
import io.queztl.docker.cluster.Engine;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Connects this node's Docker engine with those of the other members. */
final class PeerEngines implements ClusterEngines {
    private final DaemonPart part;
    private final Node node;

    PeerEngines(DaemonPart part, Node node) {
        this.part = part;
        this.node = node;
    }

    @Override
    public @Nullable String self() {
        Cluster cluster = part.cluster();
        return cluster == null ? null : cluster.self();
    }

    @Override
    public @Nullable Placement placement(String id) {
        VmRecord vm = part.state().vms().get(id);
        return vm == null ? null : placement(vm);
    }

    private Placement placement(VmRecord vm) {
        List<String> nodes = new ArrayList<>(List.of(vm.node()));
        if (vm.migration() != null) {
            nodes.add(vm.migration().target());
        }
        nodes.remove(self());
        return new Placement(vm.id(), vm.name(), nodes, vm.migration() != null);
    }

    @Override
    public List<Placement> migrated() {
        String self = self();
        return part.state().vms().values().stream()
                .filter(vm -> vm.origin().equals(self))
                .filter(vm -> !vm.node().equals(self) || vm.migration() != null)
                .map(this::placement)
                .toList();
    }

    @Override
    public Engine engine(String name) {
        Cluster cluster = part.cluster();
        if (cluster == null) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "cannot reach node '%s': this node has left the cluster.".formatted(name));
        }
        return cluster.peers().service(name, Engine.class);
    }

    @Override
    public Node node() {
        return node;
    }
}
