package io.queztl.runner.nodes;

import io.queztl.api.cluster.NodeLending;
import io.queztl.api.rpc.RpcClient;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.NodeLayout;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.Progress;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.dsm.DistributedAccelerator;
import io.queztl.dsm.NodePlan;
import io.queztl.dsm.transport.UcxWire;
import io.queztl.dsm.transport.Wire;
import io.queztl.emulator.jvm.CipherIntrinsics;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.runner.lending.Lending;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;

/**
 * Gets the other nodes of a distributed VM from the cluster, with the help of this node's daemon.
 */
public final class ClusterNodes implements DistributedAccelerator.Connector {
    private final Home home;
    private final VmSpec spec;
    private final NodeLayout.Transport transport;
    private final MemberFile member;
    private final Consumer<String> progress;

    private ClusterNodes(
            Home home,
            VmSpec spec,
            NodeLayout.Transport transport,
            MemberFile member,
            Consumer<String> progress) {
        this.progress = progress;
        this.home = home;
        this.spec = spec;
        this.transport = transport;
        this.member = member;
    }

    /**
     * Returns the accelerator of a VM whose spec has several members.
     *
     * @throws CommandException if this node is in no cluster
     */
    public static Accelerator accelerator(
            Home home, VmSpec spec, Accelerator software, Consumer<String> progress) {
        MemberFile member = MemberFile.withoutKey(home);
        if (member == null) {
            throw CommandException.usage(
                    spec.guest() instanceof Guest.Saved
                            ? "the snapshot is of a VM on %d nodes, and this host is in no cluster; restore it with --nodes 1."
                                    .formatted(spec.members())
                            : "--nodes needs a cluster; see 'queztl cluster --help', or use --numa to run the nodes in one process.");
        }
        NodeLayout.Transport transport =
                Objects.requireNonNull(Objects.requireNonNull(spec.nodes()).transport());
        if (transport == NodeLayout.Transport.UCX && UcxWire.problem() instanceof String problem) {
            throw new CommandException(ErrorCode.HOST_FAILURE, problem + ".");
        }
        return new DistributedAccelerator(
                software,
                spec.members(),
                new ClusterNodes(home, spec, transport, member, progress));
    }

    @Override
    public DistributedAccelerator.Connected connect(VmParameters machine) {
        Identity key = Identity.generate();
        List<NodeConnection> connections = new ArrayList<>();
        try {
            List<NodeLending.Loan> loans = borrow(key);
            progress.accept("starting the VM on %d nodes".formatted(spec.members()));
            NodePlan plan = plan(machine, loans);
            MutualTls tls = MutualTls.shared(key);
            if (transport == NodeLayout.Transport.TLS) {
                CipherIntrinsics.compile();
            }
            // All first, so that the first connection that each node accepts is this one's.
            for (NodeLending.Loan loan : loans) {
                connections.add(NodeConnection.connect(tls, 0, connections.size() + 1, loan));
            }
            for (NodeConnection each : connections) {
                NodeSetup setup = new NodeSetup(each.node(), plan, loans, transport);
                each.send(
                        Json.write(RecordJson.PLAIN.write(setup)).getBytes(StandardCharsets.UTF_8));
            }
            Map<Integer, Wire> wires = new HashMap<>();
            for (NodeConnection each : connections) {
                String refusal = new String(each.receive(), StandardCharsets.UTF_8);
                if (!refusal.isEmpty()) {
                    throw new IOException(
                            "on node '%s', %s".formatted(plan.names().get(each.node()), refusal));
                }
                wires.put(each.node(), each.open(transport));
            }
            Progress.end();
            return new DistributedAccelerator.Connected(plan, wires);
        } catch (IOException | InterruptedException e) {
            connections.forEach(NodeConnection::close);
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot connect the VM's nodes: %s."
                            .formatted(
                                    Objects.requireNonNullElse(
                                            e.getMessage(), "a node's process has ended")),
                    e);
        }
    }

    private List<NodeLending.Loan> borrow(Identity key) throws IOException, InterruptedException {
        long memory = DistributedAccelerator.residentLimit(spec.memoryBytes(), spec.members());
        NodeLending.Share share =
                new NodeLending.Share(
                        Objects.requireNonNullElse(spec.name(), "(unnamed)"),
                        spec.cpus() / spec.members(),
                        memory);
        try (RpcClient daemon = Lending.daemon(home, NodeLending.SOCKET)) {
            return daemon.proxy(NodeLending.class, NodeConnection.PATIENCE)
                    .borrow(spec.members() - 1, share, key.encode());
        }
    }

    private NodePlan plan(VmParameters machine, List<NodeLending.Loan> loans) {
        List<String> names = new ArrayList<>(List.of(member.name()));
        loans.forEach(loan -> names.add(loan.node()));
        return new NodePlan(
                names,
                machine.cpus(),
                spec.memoryBytes(),
                spec.cpuModel(),
                Objects.requireNonNullElse(spec.timeScale(), 1),
                Integer.getInteger("queztl.dsm.jitterMicros", 0),
                Integer.getInteger("queztl.dsm.skewPercent", 0));
    }
}
