package io.queztl.runner.gpu;

import io.queztl.api.cluster.GpuLending;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.Privileges;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.gpu.opencl.OpenClService;
import io.queztl.gpu.opencl.SessionPump;
import io.queztl.vmm.config.GpuConfig;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;

/** This process if it runs no VM, but the kernels of one program in another node's guest. */
public final class GpuLender {
    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final int MAX_TERMS = 4096;

    private GpuLender() {}

    /** Serves one session, and returns the exit status. */
    public static int run(Home home, InputStream in, PrintStream out) {
        try {
            GpuLending.Terms terms =
                    RecordJson.PLAIN.read(
                            GpuLending.Terms.class,
                            (Map<?, ?>)
                                    Objects.requireNonNull(
                                            Json.parse(
                                                    new String(
                                                            in.readNBytes(MAX_TERMS),
                                                            StandardCharsets.UTF_8))));
            GpuConfig gpu = new GpuConfig(GpuConfig.Backend.SIMULATOR, terms.memoryBytes(), 0);
            MutualTls tls = MutualTls.shared(Identity.decode(terms.key()));
            try (TlsConnection borrower = accept(terms.node(), tls, out);
                    OpenClService service =
                            OpenClService.toLend(
                                    gpu.memoryBytes(),
                                    Runtime.getRuntime().availableProcessors())) {
                Privileges.ofCommand(home);
                Privileges.drop();
                SessionPump.serve(service, borrower.in(), borrower.out());
            }
            return 0;
        } catch (IOException
                | Json.SyntaxException
                | RecordJson.ShapeException
                | RuntimeException e) {
            out.println(e.getMessage());
            return 1;
        }
    }

    private static TlsConnection accept(NodeAddress node, MutualTls tls, PrintStream out)
            throws IOException {
        try (ServerSocket listener = listen(node)) {
            out.println(listener.getLocalPort());
            listener.setSoTimeout((int) PATIENCE.toMillis());
            return tls.accept(listener.accept(), PATIENCE);
        }
    }

    private static ServerSocket listen(NodeAddress node) throws IOException {
        // From the end, since migrations take the ports from the start.
        for (int port = node.lastMigrationPort(); ; port--) {
            try {
                return new ServerSocket(port, 1, InetAddress.getByName(node.host()));
            } catch (BindException e) {
                if (port == node.firstMigrationPort()) {
                    throw e;
                }
            }
        }
    }
}
