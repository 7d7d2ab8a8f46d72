package io.queztl.cluster.nodes;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeLending;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import io.queztl.base.Secret;
import io.queztl.base.process.QueztlProgram;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.member.LendingSocket;
import io.queztl.cluster.member.LentProcesses;
import io.queztl.cluster.member.NodeHealth;
import io.queztl.cluster.state.ClusterState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Finds members for the other nodes of a VM with {@code --nodes}, and starts their processes. */
public final class NodesPart implements ClusterPart, NodeLending {
    private final Cluster cluster;
    private final LentProcesses processes;
    private final LendingSocket socket;

    private record Candidate(String name, long freeBytes) {}

    /** Adds the service. */
    @SuppressWarnings("this-escape") // the last statements
    public NodesPart(Cluster cluster) {
        this.cluster = cluster;
        processes = new LentProcesses(cluster, "its CPUs and memory");
        cluster.peerServer().add(NodeLending.class, this);
        socket = new LendingSocket(cluster, SOCKET, NodeLending.class, this);
    }

    @Override
    public List<Loan> borrow(int count, Share share, Secret key)
            throws IOException, InterruptedException {
        List<Callable<Loan>> starts = new ArrayList<>();
        for (String node : choose(count, share.memoryBytes())) {
            starts.add(() -> cluster.peers().service(node, NodeLending.class).lend(share, key));
        }
        // If one fails, the other processes end by themselves when no connection arrives.
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Loan> loans = new ArrayList<>();
            for (Future<Loan> loan : threads.invokeAll(starts)) {
                loans.add(loan.get());
            }
            return loans;
        } catch (ExecutionException e) {
            if (e.getCause() instanceof CommandException refusal) {
                throw refusal;
            }
            throw new IOException(e.getCause());
        }
    }

    /** Returns the members with the most free memory, by name. */
    private List<String> choose(int count, long memoryBytes) {
        ClusterState state = cluster.store().current();
        List<Candidate> fit = new ArrayList<>();
        List<String> unfit = new ArrayList<>();
        String advice = "add members, or use a smaller --nodes";
        for (String name : new TreeSet<>(state.members().keySet())) {
            if (name.equals(cluster.self())) {
                continue;
            }
            NodeHealth health = cluster.health().apply(name);
            if (health == null) {
                unfit.add("'%s' does not answer".formatted(name));
            } else if (state.member(name).drained()) {
                unfit.add("'%s' is drained".formatted(name));
            } else if (!health.version().equals(QueztlVersion.TEXT)) {
                unfit.add("'%s' has Queztl %s".formatted(name, health.version()));
                advice =
                        "all nodes of one VM need the same Queztl, which is %s here: finish the upgrade, or use a smaller --nodes"
                                .formatted(QueztlVersion.TEXT);
            } else if (health.freeMemoryBytes() < memoryBytes) {
                unfit.add(
                        "'%s' has %dM free of the %dM that a node needs"
                                .formatted(
                                        name, health.freeMemoryBytes() >> 20, memoryBytes >> 20));
            } else {
                fit.add(new Candidate(name, health.freeMemoryBytes()));
            }
        }
        if (fit.size() < count) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the VM needs %d nodes, and the cluster has %d for it%s; %s."
                            .formatted(
                                    count + 1,
                                    fit.size() + 1,
                                    unfit.isEmpty() ? "" : " (" + String.join(", ", unfit) + ")",
                                    advice));
        }
        fit.sort(Comparator.comparingLong(Candidate::freeBytes).reversed());
        return fit.stream().limit(count).map(Candidate::name).sorted().toList();
    }

    @Override
    public Loan lend(Share share, Secret key) throws IOException {
        NodeAddress address = processes.address();
        LentProcesses.Started started =
                processes.start(QueztlProgram.vmNode(cluster.home()), new Terms(address, key));
        cluster.shares().add(share, started.process());
        return new Loan(cluster.self(), address.host(), started.port());
    }

    /** A loan is in no state: it lasts as long as its connections. */
    @Override
    public void reconcile(ClusterState state) {}

    @Override
    public void close() {
        socket.close();
        cluster.peerServer().remove(NodeLending.class);
    }
}
