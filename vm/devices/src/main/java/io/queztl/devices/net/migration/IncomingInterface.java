package io.queztl.devices.net.migration;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.PublishedPort;
import io.queztl.devices.net.user.FlowReader;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.StackMigration;
import io.queztl.devices.net.user.UserConnectionState;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One interface of a {@link NetworkTarget}. */
final class IncomingInterface {
    private static final int MAX_ANCHORS = 256;

    /**
     * A port to publish.
     *
     * @param shared an earlier process of the VM may have it
     */
    private record Port(PortForward forward, boolean shared) {}

    private final MigratableNetwork network;
    private final StackMigration stack;
    private final int index;
    private final RelayTransport transport;
    private final Consumer<String> warnings;

    /** Tethers that have not taken over. */
    private final Map<AnchorAddress, Tether> standby = new HashMap<>();

    private final List<Port> ports = new ArrayList<>();
    private @Nullable Tether source;
    private boolean advertising;
    private final List<Endpoint> endpoints = new ArrayList<>();
    private PausedInterface paused = new PausedInterface(List.of(), List.of());

    IncomingInterface(
            MigratableNetwork network,
            int index,
            RelayTransport transport,
            Consumer<String> warnings) {
        this.network = network;
        this.index = index;
        this.transport = transport;
        this.warnings = warnings;
        stack = network.network.migration();
    }

    void prepare(NetworkOffer offer, TargetNetworks node) throws IOException {
        if (offer.earlier().size() + offer.networks().size() > MAX_ANCHORS) {
            throw new IOException(
                    "the VM has more than %d anchors and networks".formatted(MAX_ANCHORS));
        }
        stack.adopt(offer.addressing(), isHere(offer.source()));
        network.avoidAnchoredFlows();
        advertising = offer.addressing().advertising();
        for (Attachment each : offer.networks()) {
            Endpoint endpoint = node.standby(each.endpoint());
            stack.attach(endpoint, each.home());
            endpoints.add(endpoint);
        }
        List<PublishedPort> unmatched = new ArrayList<>(offer.ports());
        for (PortForward forward : node.ownPorts(network.deferredPorts, network.network::connect)) {
            ports.add(plan(forward, offer, unmatched));
        }
        try {
            source = connect(offer.source());
        } catch (IOException e) {
            throw new IOException(
                    "cannot reach the source at %s to relay the VM's connections: %s"
                            .formatted(offer.source(), e.getMessage()),
                    e);
        }
        for (AnchorAddress anchor : offer.earlier()) {
            try {
                connect(anchor);
            } catch (IOException e) {
                // It may have just ended. If it has connections at the hand-over, they are reset.
            }
        }
    }

    private static boolean isHere(AnchorAddress anchor) {
        return anchor.machine().equals(LocalMachine.IDENTITY);
    }

    private Tether connect(AnchorAddress anchor) throws IOException {
        Tether tether = standby.get(anchor);
        if (tether == null) {
            RelayConnection connection = RelayConnection.open(anchor, index, transport);
            tether = new Tether(anchor, connection, network.new TetherOwner());
            standby.put(anchor, tether);
            tether.start();
        }
        return tether;
    }

    /** A request for any free port keeps the source's number if possible. */
    private static Port plan(PortForward forward, NetworkOffer offer, List<PublishedPort> unmatched)
            throws IOException {
        int number = forward.host().getPort();
        PublishedPort before = null;
        for (int i = 0; i < unmatched.size() && before == null; i++) {
            PublishedPort port = unmatched.get(i);
            if (port.udp() == forward.udp()
                    && port.guestPort() == forward.guestPort()
                    && (number == 0 || number == port.host().getPort())
                    && isSame(port.host().getAddress(), forward.host().getAddress())) {
                before = unmatched.remove(i);
            }
        }
        if (before == null) {
            StackMigration.checkPort(forward);
            return new Port(forward, false);
        }
        PortForward same =
                new PortForward(
                        forward.udp(),
                        new InetSocketAddress(forward.host().getAddress(), before.host().getPort()),
                        forward.guestPort());
        // An anchor keeps a UDP port for its known clients.
        if (isHere(offer.source())
                || (forward.udp()
                        && offer.earlier().stream().anyMatch(IncomingInterface::isHere))) {
            return new Port(same, true);
        }
        try {
            StackMigration.checkPort(same);
            return new Port(same, false);
        } catch (IOException e) {
            StackMigration.checkPort(forward);
            return new Port(forward, false);
        }
    }

    /** A socket that is bound to 0.0.0.0 reports ::. */
    private static boolean isSame(InetAddress a, InetAddress b) {
        return a.equals(b) || (a.isAnyLocalAddress() && b.isAnyLocalAddress());
    }

    void rehearse(PausedInterface state) throws IOException {
        for (AnchoredFlows flows : state.anchors()) {
            if (!standby.containsKey(flows.anchor())) {
                throw new IOException("the source named an anchor that it did not offer");
            }
        }
        FlowReader.rehearse();
    }

    void paused(PausedInterface state) throws IOException {
        if (source == null || !source.isConnected()) {
            throw new IOException("the connection that relays the VM's packets was lost");
        }
        if (state.networks().size() != endpoints.size()) {
            throw new IOException("the VM's networks changed during the migration");
        }
        paused = state;
    }

    void takeOver() {
        network.arrived();
        for (int i = 0; i < paused.networks().size(); i++) {
            endpoints.get(i).activate(paused.networks().get(i).endpoint());
        }
        for (AnchoredFlows flows : paused.anchors()) {
            Tether tether = standby.remove(flows.anchor());
            if (tether != null) {
                network.takeOver(tether, flows);
            } else if (!flows.flows().isEmpty()) {
                List<UserConnectionState> lost = AnchoredFlows.connections(flows.flows());
                stack.reset(lost);
                warnings.accept(
                        "cannot reach the anchor at %s; %d of the VM's connections were reset"
                                .formatted(flows.anchor(), flows.flows().size()));
            }
        }
        closeUnused();
    }

    void publishPorts() {
        for (Port port : ports) {
            try {
                stack.publish(port.forward, port.shared);
            } catch (IOException e) {
                warnings.accept(String.valueOf(e.getMessage()));
            }
        }
        if (advertising) {
            stack.startAdvertising();
        }
        if (source != null) {
            source.control(RelayFrame.numbers(RelayFrame.Type.LISTENING, ports.isEmpty() ? 0 : 1));
        }
    }

    void closeUnused() {
        for (Tether tether : standby.values()) {
            tether.close();
        }
        standby.clear();
    }
}
