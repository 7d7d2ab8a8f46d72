package io.queztl.devices.net.migration;

import io.queztl.devices.net.DelegatingNetwork;
import io.queztl.devices.net.user.FlowKey;
import io.queztl.devices.net.user.FlowReader;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.UserConnectionState;
import io.queztl.devices.net.user.UserNetwork;
import io.queztl.devices.net.user.UserNetworkState;
import io.queztl.machine.state.Snapshottable;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/**
 * A user-mode interface that can migrate. It sends the flows of earlier processes of the VM to
 * their anchors, and all others to its own {@link UserNetwork}. When the VM leaves, that network's
 * packets for the guest go to the new process.
 */
public final class MigratableNetwork extends DelegatingNetwork
        implements Snapshottable<UserNetworkState> {
    private static final int NEEDS_CHECKSUM = 1;
    private static final int GSO_TCPV4 = 1;

    final UserNetwork network;

    /** The ports that a target publishes once it runs the VM. */
    final List<PortForward> deferredPorts;

    final List<Tether> tethers = new CopyOnWriteArrayList<>();
    private @Nullable FlowReader reader;
    private volatile @Nullable Receiver guest;
    private volatile Offloads offloads = Offloads.NONE;

    /** The VM is migrating to this process: states are rehearsed, and reset nothing. */
    private volatile boolean incoming;

    /** Takes the guest's place from the downtime on. */
    private volatile @Nullable AnchoredInterface anchored;

    private volatile @Nullable UserNetworkState frozenState;

    /** Creates the interface of a VM that boots or is restored from a snapshot here. */
    public MigratableNetwork(UserNetwork network) {
        this(network, List.of(), false);
    }

    private MigratableNetwork(UserNetwork network, List<PortForward> ports, boolean incoming) {
        super(network);
        this.network = network;
        this.deferredPorts = List.copyOf(ports);
        this.incoming = incoming;
    }

    /**
     * Creates the interface at the target of a migration.
     *
     * @param network without published ports, which the source may still have
     * @param ports published when the VM runs here
     */
    public static MigratableNetwork incoming(UserNetwork network, List<PortForward> ports) {
        return new MigratableNetwork(network, ports, true);
    }

    /** Returns this process's own network. */
    public UserNetwork network() {
        return network;
    }

    // ---- packets

    @Override
    public void start(Receiver receiver) {
        guest = receiver;
        super.start(new Gate());
    }

    /** Has no reference of its own to the device, so that an anchor retains no machine. */
    private final class Gate implements Receiver {
        @Override
        public boolean deliver(ByteBuffer packet) {
            AnchoredInterface relay = anchored;
            if (relay != null) {
                return relay.deliver(packet);
            }
            Receiver receiver = guest;
            return receiver == null || receiver.deliver(packet);
        }

        @Override
        public void linkChanged() {
            Receiver receiver = guest;
            if (receiver != null) {
                receiver.linkChanged();
            }
        }
    }

    @Override
    public void send(int queue, ByteBuffer packet) {
        Tether tether = tethers.isEmpty() ? null : tetherOf(packet);
        if (tether == null) {
            network.send(packet);
        } else {
            tether.send(packet);
        }
    }

    @Override
    public boolean sendNow(ByteBuffer packet) {
        return tethers.isEmpty() && network.sendNow(packet);
    }

    private @Nullable Tether tetherOf(ByteBuffer packet) {
        if (reader == null) {
            reader = new FlowReader();
        }
        FlowKey flow = reader.fromGuest(packet);
        return flow == null ? null : tetherOf(flow);
    }

    private @Nullable Tether tetherOf(FlowKey flow) {
        for (Tether tether : tethers) {
            if (tether.serves(flow)) {
                return tether;
            }
        }
        return null;
    }

    @Override
    public void flush(int queue) {
        if (!tethers.isEmpty()) {
            for (Tether tether : tethers) {
                tether.flush();
            }
        }
        super.flush(queue);
    }

    @Override
    public void receiverReady() {
        if (!tethers.isEmpty()) {
            for (Tether tether : tethers) {
                tether.receiverReady();
            }
        }
        super.receiverReady();
    }

    @Override
    public void guestOffloads(Offloads taken) {
        offloads = taken;
        for (Tether tether : tethers) {
            tether.control(RelayFrame.offloads(taken));
        }
        if (anchored == null) {
            super.guestOffloads(taken);
        }
    }

    /** Connects tethers to the guest. */
    final class TetherOwner implements Tether.Owner {
        @Override
        public boolean deliver(ByteBuffer packet) {
            Receiver receiver = guest;
            return receiver == null || !isAcceptable(packet) || receiver.deliver(packet);
        }

        /** A packet may have been made before the driver turned an offload off. */
        private boolean isAcceptable(ByteBuffer packet) {
            if (packet.remaining() < HEADER_BYTES) {
                return false;
            }
            Offloads now = offloads;
            int segmentation = packet.get(1);
            return ((packet.get(0) & NEEDS_CHECKSUM) == 0 || now.checksum())
                    && (segmentation == 0 || (segmentation == GSO_TCPV4 ? now.tcp4() : now.tcp6()));
        }

        @Override
        public void ended(Tether tether, List<UserConnectionState> connections) {
            tethers.remove(tether);
            network.migration().reset(connections);
        }
    }

    // ---- migrations

    /** Makes the relay take the guest's place; the device must be paused. */
    void freeze(AnchoredInterface relay) {
        frozenState = network.migration().lease();
        anchored = relay;
    }

    /** Undoes {@link #freeze}. */
    void thaw() {
        anchored = null;
        frozenState = null;
        network.receiverReady();
    }

    /** The VM runs here from now on. */
    void arrived() {
        incoming = false;
    }

    /** Keeps this process's own network from reusing the ports of an anchored flow. */
    void avoidAnchoredFlows() {
        network.migration().avoid(flow -> tetherOf(flow) != null);
    }

    /** Makes a connected tether serve its flows. */
    void takeOver(Tether tether, AnchoredFlows flows) {
        tethers.add(tether);
        tether.takeOver(flows, offloads);
    }

    // ---- state

    @Override
    public UserNetworkState state() {
        UserNetworkState frozen = frozenState;
        if (frozen != null) {
            return frozen;
        }
        UserNetworkState own = network.state();
        if (tethers.isEmpty()) {
            return own;
        }
        List<UserConnectionState> all = new ArrayList<>(Objects.requireNonNull(own.connections()));
        for (Tether tether : tethers) {
            all.addAll(tether.connections());
        }
        return new UserNetworkState(
                own.guestMac(), own.leasedTo(), own.address(), own.names(), all);
    }

    @Override
    public void restore(UserNetworkState state) {
        if (incoming) {
            network.migration().adoptLease(state);
        } else {
            closeTethers();
            network.restore(state);
        }
    }

    private void closeTethers() {
        for (Tether tether : tethers) {
            tether.close();
            tethers.remove(tether);
        }
    }

    /** After a migration, {@link NetworkSource} has taken the network and the tethers over. */
    @Override
    public void close() {
        guest = null;
        if (anchored == null) {
            closeTethers();
            super.close();
        } else {
            network.onRefused(_ -> {});
        }
    }
}
