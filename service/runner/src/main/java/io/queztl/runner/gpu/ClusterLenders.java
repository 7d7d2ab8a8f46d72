package io.queztl.runner.gpu;

import io.queztl.api.cluster.GpuLending;
import io.queztl.api.rpc.RpcClient;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.gpu.opencl.Lenders;
import io.queztl.runner.lending.Lending;
import io.queztl.store.cluster.MemberFile;
import io.queztl.vmm.config.GpuConfig;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;

/** Reaches the other members' simulators, with the help of this node's daemon. */
public final class ClusterLenders implements Lenders {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private final Home home;
    private final long memoryBytes;

    /**
     * Prepares it for a VM's GPU.
     *
     * @throws CommandException if the node is in no cluster
     */
    public ClusterLenders(Home home, GpuConfig gpu) {
        if (!MemberFile.exists(home)) {
            throw MemberFile.notAMember();
        }
        this.home = home;

        memoryBytes = gpu.memoryBytes();
    }

    @Override
    public List<String> nodes() throws IOException {
        try (RpcClient daemon = Lending.daemon(home, GpuLending.SOCKET)) {
            return daemon.proxy(GpuLending.class, TIMEOUT).lenders();
        } catch (CommandException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    @Override
    public Link connect(String node) throws IOException {
        try (RpcClient daemon = Lending.daemon(home, GpuLending.SOCKET)) {
            GpuLending.Loan loan =
                    daemon.proxy(GpuLending.class, TIMEOUT).borrow(node, memoryBytes);
            TlsConnection tls =
                    MutualTls.shared(Identity.decode(loan.key()))
                            .connect(new InetSocketAddress(loan.host(), loan.port()), TIMEOUT);
            return new Link(tls.tcp(), tls.in(), tls.out());
        } catch (CommandException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
