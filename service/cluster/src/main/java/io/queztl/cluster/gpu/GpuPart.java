package io.queztl.cluster.gpu;

import io.queztl.api.cluster.GpuLending;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.process.QueztlProgram;
import io.queztl.base.tls.Identity;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.member.LendingSocket;
import io.queztl.cluster.member.LentProcesses;
import io.queztl.cluster.state.ClusterState;
import java.io.IOException;
import java.util.List;

/** Starts the processes that run other nodes' kernels. Their traffic does not pass the daemon. */
public final class GpuPart implements ClusterPart, GpuLending {

    private final Cluster cluster;
    private final LentProcesses processes;
    private final LendingSocket socket;

    /** Adds the service. */
    @SuppressWarnings("this-escape") // the last statements
    public GpuPart(Cluster cluster) {
        this.cluster = cluster;
        processes = new LentProcesses(cluster, "its GPU");
        cluster.peerServer().add(GpuLending.class, this);
        socket = new LendingSocket(cluster, SOCKET, GpuLending.class, this);
    }

    @Override
    public List<String> lenders() {
        return cluster.store().current().members().keySet().stream()
                .filter(name -> !name.equals(cluster.self()))
                .sorted()
                .toList();
    }

    @Override
    public Loan borrow(String node, long memoryBytes) throws IOException {
        if (!node.equals(cluster.self())) {
            Loan loan = cluster.peers().service(node, GpuLending.class).borrow(node, memoryBytes);
            return new Loan(NodeAddress.resolveForRunner(loan.host()), loan.port(), loan.key());
        }
        NodeAddress address = processes.address();
        Terms terms = new Terms(address, Identity.generate().encode(), memoryBytes);
        return new Loan(
                address.host(),
                processes.start(QueztlProgram.gpuLender(cluster.home()), terms).port(),
                terms.key());
    }

    /** A loan is in no state: it lasts as long as its connection. */
    @Override
    public void reconcile(ClusterState state) {}

    @Override
    public void close() {
        socket.close();
        cluster.peerServer().remove(GpuLending.class);
    }
}
