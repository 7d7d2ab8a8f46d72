package io.queztl.runner.nodes;

import io.queztl.api.cluster.NodeLending;
import io.queztl.api.spec.NodeLayout;
import io.queztl.base.files.Home;
import io.queztl.base.process.OpenJars;
import io.queztl.base.process.Privileges;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.dsm.SecondaryNode;
import io.queztl.dsm.transport.UcxWire;
import io.queztl.dsm.transport.Wire;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.emulator.jvm.CipherIntrinsics;
import io.queztl.linux.Log;
import io.queztl.runner.lending.Lending;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/** This process if it is a node of another member's VM. */
public final class NodeProcess {
    /** Why no process of a VM that uses UCX is confined. */
    public static final String UNCONFINED = "UCX opens the memory of other processes";

    private NodeProcess() {}

    /** Serves the VM until it ends, and returns the exit status. */
    public static int run(Home home, InputStream in, PrintStream out) {
        try {
            NodeLending.Terms terms = Lending.terms(NodeLending.Terms.class, in);
            Privileges.ofCommand(home);
            SecondaryNode node;
            try (ServerSocket listener = Lending.listen(terms.node())) {
                out.println(listener.getLocalPort());
                SoftwareAccelerator.prepare();
                node = join(MutualTls.shared(Identity.decode(terms.key())), listener);
            }
            OpenJars.holdSoon();

            node.run();
            return 0;
        } catch (IOException | InterruptedException | RuntimeException e) {
            // The daemon reads the first line only; its log has standard error.
            out.println(e.getMessage());
            Log.error(NodeProcess.class, "cannot be a node of a VM: " + e, null);
            return 1;
        }
    }

    /**
     * Connects to the nodes with lower numbers, accepts those with higher ones, and confines this
     * process.
     */
    private static SecondaryNode join(MutualTls key, ServerSocket listener) throws IOException {
        NodeConnection first = NodeConnection.accept(key, listener);
        NodeSetup setup =
                Lending.parse(NodeSetup.class, new String(first.receive(), StandardCharsets.UTF_8));
        String refusal = setup.transport() == NodeLayout.Transport.UCX ? UcxWire.problem() : null;
        first.send(Objects.requireNonNullElse(refusal, "").getBytes(StandardCharsets.UTF_8));
        if (refusal != null) {
            throw new IOException(refusal);
        }
        if (setup.transport() == NodeLayout.Transport.TLS) {
            CipherIntrinsics.compile();
        }
        Map<Integer, Wire> wires = new HashMap<>(Map.of(0, first.open(setup.transport())));
        for (int node = 1; node < setup.self(); node++) {
            NodeLending.Loan loan = setup.loans().get(node - 1);
            wires.put(
                    node,
                    NodeConnection.connect(key, setup.self(), node, loan).open(setup.transport()));
        }
        while (wires.size() < setup.loans().size()) {
            NodeConnection next = NodeConnection.accept(key, listener);
            if (next.node() <= setup.self()
                    || next.node() > setup.loans().size()
                    || wires.containsKey(next.node())) {
                throw new IOException("unexpected connection from node " + next.node());
            }
            wires.put(next.node(), next.open(setup.transport()));
        }
        SecondaryNode joined =
                new SecondaryNode(setup.plan(), setup.self(), wires, new SoftwareAccelerator());
        if (setup.transport() == NodeLayout.Transport.UCX) {
            Privileges.leaveUnconfined(UNCONFINED);
        } else {
            Privileges.confine(_ -> {});
        }
        return joined;
    }
}
