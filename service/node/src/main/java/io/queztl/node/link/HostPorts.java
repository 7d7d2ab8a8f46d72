package io.queztl.node.link;

import io.queztl.devices.net.NetworkMember;
import io.queztl.devices.net.PortNetwork;
import io.queztl.devices.net.Uplink;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.PortGateway;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The published ports of one VM or group on this node. For the link's main thread. */
final class HostPorts implements AutoCloseable {
    /** A VM that has been missing for this long has stopped, and its connections are reset. */
    static final long STOPPED_NANOS = 1_000_000_000L;

    private final int address;
    private final Predicate<ByteBuffer> toGuest;
    private final BooleanSupplier stopped;
    private final ProblemLog problems;
    private final Set<PortForward> bound = new HashSet<>();
    private List<PortForward> wanted = List.of();

    /** Null while this node listens on none of the ports. */
    private volatile @Nullable PortGateway gateway;

    /** See {@link PortGateway#PortGateway}. */
    HostPorts(
            int address,
            Predicate<ByteBuffer> toGuest,
            BooleanSupplier stopped,
            ProblemLog problems) {
        this.address = address;
        this.toGuest = toGuest;
        this.stopped = stopped;
        this.problems = problems;
    }

    /** The ports of the VM in a port network. */
    static HostPorts ofVm(Uplink uplink, int slot, ProblemLog problems) throws IOException {
        int address = PortNetwork.node(slot);
        HostPorts ports =
                new HostPorts(
                        address,
                        uplink::sendFromGateway,
                        () -> uplink.isVacant(PortNetwork.VM, STOPPED_NANOS),
                        problems);
        uplink.addGateway(new NetworkMember(address, List.of()), ports::receive);
        return ports;
    }

    /** Takes a packet for a client; any thread may call. */
    void receive(ByteBuffer packet) {
        PortGateway to = gateway;
        if (to != null) {
            to.receive(packet);
        }
    }

    /** Closes the ports that are not among these; {@link #bindMissing} opens the new ones. */
    void follow(List<PortForward> ports) {
        if (!Set.copyOf(ports).containsAll(bound)) {
            close();
        }
        wanted = ports;
    }

    /** Opens the ports, also those that were in use, as by the VM's process before it migrated. */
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
            started = new PortGateway(address, PortNetwork.VM, toGuest, stopped);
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
