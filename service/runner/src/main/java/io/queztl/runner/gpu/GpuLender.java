package io.queztl.runner.gpu;

import io.queztl.api.cluster.GpuLending;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.files.Home;
import io.queztl.base.process.Privileges;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.gpu.opencl.OpenClService;
import io.queztl.gpu.opencl.SessionPump;
import io.queztl.runner.lending.Lending;
import io.queztl.vmm.config.GpuConfig;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.ServerSocket;
import java.time.Duration;

/** This process if it runs no VM, but the kernels of one program in another node's guest. */
public final class GpuLender {
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    private GpuLender() {}

    /** Serves one session, and returns the exit status. */
    public static int run(Home home, InputStream in, PrintStream out) {
        try {
            GpuLending.Terms terms = Lending.terms(GpuLending.Terms.class, in);
            GpuConfig gpu = new GpuConfig(GpuConfig.Backend.SIMULATOR, terms.memoryBytes(), 0);
            MutualTls tls = MutualTls.shared(Identity.decode(terms.key()));
            try (TlsConnection borrower = accept(terms.node(), tls, out);
                    OpenClService service =
                            OpenClService.toLend(
                                    gpu.memoryBytes(),
                                    Runtime.getRuntime().availableProcessors())) {
                Privileges.ofCommand(home);
                Privileges.confine(_ -> {});
                SessionPump.serve(service, borrower.in(), borrower.out());
            }
            return 0;
        } catch (IOException | RuntimeException e) {
            out.println(e.getMessage());
            return 1;
        }
    }

    private static TlsConnection accept(NodeAddress node, MutualTls tls, PrintStream out)
            throws IOException {
        try (ServerSocket listener = Lending.listen(node)) {
            out.println(listener.getLocalPort());
            listener.setSoTimeout((int) PATIENCE.toMillis());
            return tls.accept(listener.accept(), PATIENCE);
        }
    }
}
