package io.queztl.node.link;

import io.queztl.devices.net.PortNetwork;
import io.queztl.devices.net.Uplink;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.PortGateway;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The published ports of one VM on this node. For the link's main thread. */
final class VmPorts implements AutoCloseable {
    /** A VM that has been missing for this long has stopped, and its clients are reset. */
    private static final long STOPPED_NANOS = 1_000_000_000L;

    private final Uplink uplink;
    private final int address;
    private final ProblemLog problems;
    private final Set<PortForward> bound = new HashSet<>();
    private List<PortForward> wanted = List.of();

    /** Null while this node listens on none of the VM's ports. */
    private volatile @Nullable PortGateway gateway;

    VmPorts(Uplink uplink, int slot, ProblemLog problems) throws IOException {
        this.uplink = uplink;
        this.problems = problems;
        address = PortNetwork.node(slot);
        uplink.addGateway(address, this::receive);
    }

    private void receive(ByteBuffer packet) {
        PortGateway to = gateway;
        if (to != null) {
            to.receive(packet);
        }
    }

    /** Listens on exactly these ports. */
    void follow(List<PortForward> ports) {
        if (!Set.copyOf(ports).containsAll(bound)) {
            close();
        }
        wanted = ports;
        bindMissing();
    }

    /** Retries the ports that were in use, for example by the VM's process before it migrated. */
    void bindMissing() {
        for (int i = 0; bound.size() < wanted.size() && i < wanted.size(); i++) {
            PortForward port = wanted.get(i);
            if (!bound.contains(port)) {
                try {
                    gateway().publish(port);
                    bound.add(port);
                    problems.solved("port " + port);
                } catch (IOException e) {
                    problems.report("port " + port, String.valueOf(e.getMessage()));
                }
            }
        }
    }

    private PortGateway gateway() throws IOException {
        PortGateway started = gateway;
        if (started == null) {
            started =
                    new PortGateway(
                            address,
                            PortNetwork.VM,
                            uplink::sendFromGateway,
                            () -> uplink.isVacant(PortNetwork.VM, STOPPED_NANOS));
            gateway = started;
        }
        return started;
    }

    @Override
    public void close() {
        PortGateway started = gateway;
        if (started != null) {
            started.close();
        }
        gateway = null;
        bound.clear();
    }
}
