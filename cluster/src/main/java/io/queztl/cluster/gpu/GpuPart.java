package io.queztl.cluster.gpu;

import io.queztl.api.cluster.GpuLending;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.QueztlProgram;
import io.queztl.base.tls.Identity;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.store.cluster.MemberFile;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Semaphore;

/** Starts the processes that run other nodes' kernels. Their traffic does not pass the daemon. */
public final class GpuPart implements ClusterPart, GpuLending {
    private static final int MAX_LOANS = 32;

    private final Cluster cluster;
    private final Semaphore free = new Semaphore(MAX_LOANS);

    /** Adds the service. */
    @SuppressWarnings("this-escape") // the last statement
    public GpuPart(Cluster cluster) {
        this.cluster = cluster;
        cluster.peerServer().add(GpuLending.class, this);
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
            return cluster.peers().service(node, GpuLending.class).borrow(node, memoryBytes);
        }
        MemberFile member = MemberFile.read(cluster.home());
        if (member == null) {
            throw MemberFile.notAMember();
        }
        NodeAddress address = member.address();
        Terms terms = new Terms(address, Identity.generate().encode(), memoryBytes);
        Process lender = start();
        try (OutputStream in = lender.getOutputStream()) {
            in.write(Json.write(RecordJson.PLAIN.write(terms)).getBytes(StandardCharsets.UTF_8));
        }
        try (BufferedReader out = lender.inputReader()) {
            String line = Objects.requireNonNullElse(out.readLine(), "its process has ended");
            if (!line.matches("\\d{1,5}")) {
                lender.destroy();
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "node '%s' cannot lend its GPU: %s.".formatted(node, line));
            }
            return new Loan(address.host(), Integer.parseInt(line), terms.key());
        }
    }

    private Process start() throws IOException {
        if (!free.tryAcquire()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "node '%s' lends its GPU to %d programs already; try again later."
                            .formatted(cluster.self(), MAX_LOANS));
        }
        try {
            Process lender =
                    QueztlProgram.gpuLender(cluster.home())
                            .redirectError(ProcessBuilder.Redirect.INHERIT)
                            .start();
            var _ = lender.onExit().thenRun(free::release);
            return lender;
        } catch (IOException e) {
            free.release();
            throw e;
        }
    }

    /** A loan is in no state: it lasts as long as its connection. */
    @Override
    public void reconcile(ClusterState state) {}

    @Override
    public void close() {
        cluster.peerServer().remove(GpuLending.class);
    }
}
