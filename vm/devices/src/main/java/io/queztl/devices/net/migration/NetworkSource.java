package io.queztl.devices.net.migration;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.user.FlowKey;
import io.queztl.devices.net.user.StackMigration;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The user-mode interfaces of a VM at the source of one migration.
 *
 * <pre>
 *   offer ──▶ freeze ──▶ handOver ──▶ relay (the process is an anchor) ──▶ close
 *     └─────────┴──▶ resume (the migration has failed)
 * </pre>
 */
public final class NetworkSource implements AutoCloseable {
    private static final long POLL_MILLIS = 50;

    /** How long an earlier anchor may take to read this process's last packets. */
    private static final long DRAIN_MILLIS = 10_000;

    /** The least time that the target gets to take over the published ports. */
    private static final long PORTS_NANOS = 10_000_000_000L;

    private final List<MigratableNetwork> interfaces;
    private final AnchorSettings settings;
    private final RelayTransport transport;
    private final List<AnchoredInterface> relays = new ArrayList<>();
    private final List<Endpoint> endpoints = new ArrayList<>();
    private @Nullable Anchor anchor;

    /** Prepares a migration; nothing changes before {@link #offer}. */
    public NetworkSource(
            List<MigratableNetwork> interfaces, AnchorSettings settings, RelayTransport transport) {
        this.interfaces = List.copyOf(interfaces);
        this.settings = settings;
        this.transport = transport;
        interfaces.forEach(each -> relays.add(new AnchoredInterface(each.network)));
    }

    /**
     * Starts to listen, and returns the message for {@link NetworkTarget#prepare}.
     *
     * @throws IOException with an error message if no port is free
     */
    public synchronized byte[] offer() throws IOException {
        List<NetworkOffer> offers = new ArrayList<>();
        for (MigratableNetwork each : interfaces) {
            if (anchor == null) {
                anchor = new Anchor(settings, transport, relays);
            }
            each.network.migration().sharePorts(true);
            offers.add(
                    new NetworkOffer(
                            anchor.address,
                            each.tethers.stream().map(tether -> tether.anchor).toList(),
                            each.network.migration().addressing(),
                            each.network.published(),
                            attachments(each)));
        }
        return Messages.encode(out -> Messages.writeList(out, offers, offer -> offer.write(out)));
    }

    private static List<Attachment> attachments(MigratableNetwork network) {
        StackMigration stack = network.network.migration();
        List<Attachment> all = new ArrayList<>();
        for (Endpoint endpoint : network.network.networks()) {
            all.add(new Attachment(endpoint.state(), stack.isHome(endpoint)));
        }
        return all;
    }

    /** Returns a message like {@link #freeze}'s, for {@link NetworkTarget#rehearse}. */
    public synchronized byte[] rehearse() {
        List<PausedInterface> all = new ArrayList<>();
        for (MigratableNetwork each : interfaces) {
            each.network.migration().lease();
            AnchoredFlows own = own(each.network.migration().observe(null));
            all.add(new PausedInterface(List.of(own), attachments(each)));
        }
        return encode(all);
    }

    /**
     * Stops delivering to the guest, whose devices must be paused. Returns the message for {@link
     * NetworkTarget#paused}.
     */
    public synchronized byte[] freeze() {
        List<PausedInterface> all = new ArrayList<>();
        for (int i = 0; i < interfaces.size(); i++) {
            MigratableNetwork each = interfaces.get(i);
            AnchoredInterface relay = relays.get(i);
            each.flush(0);
            for (Endpoint endpoint : each.network.networks()) {
                endpoint.hold();
                endpoints.add(endpoint);
            }
            each.freeze(relay);
            List<AnchoredFlows> anchors = new ArrayList<>();
            anchors.add(own(each.network.migration().observe(relay)));
            for (Tether tether : each.tethers) {
                anchors.add(tether.freeze());
            }
            relay.freeze();
            all.add(new PausedInterface(anchors, attachments(each)));
        }
        return encode(all);
    }

    private AnchoredFlows own(Map<FlowKey, Long> flows) {
        if (anchor == null) {
            throw new IllegalStateException("the migration has not been offered");
        }
        return new AnchoredFlows(anchor.address, 0, 0, flows);
    }

    private static byte[] encode(List<PausedInterface> all) {
        return Messages.encode(out -> Messages.writeList(out, all, each -> each.write(out)));
    }

    /** The VM stays here: returns the interfaces to what they were before {@link #offer}. */
    public synchronized void resume() {
        if (anchor != null) {
            anchor.close();
        }
        for (MigratableNetwork each : interfaces) {
            each.network.migration().observe(null);
            each.network.migration().sharePorts(false);
            each.thaw();
            each.tethers.forEach(Tether::thaw);
        }
        endpoints.forEach(Endpoint::resume);
        endpoints.clear();
    }

    /** The VM runs at the target: gives up its addresses in named networks. Returns at once. */
    public synchronized void handOver() {
        endpoints.forEach(Endpoint::handOver);
        for (MigratableNetwork each : interfaces) {
            each.tethers.forEach(Tether::leave);
        }
    }

    /** Returns the number of TCP connections and UDP flows that end in this process. */
    public int flows() {
        return relays.stream().mapToInt(AnchoredInterface::flows).sum();
    }

    /**
     * Relays the flows of a VM that runs at the target, until none is left, the VM has ended, or
     * the time to linger is over. The machine may be closed before.
     *
     * @param flows receives their number at first, and whenever it changes
     */
    public void relay(IntConsumer flows) throws InterruptedException {
        long start = System.nanoTime();
        List<Integer> active = new ArrayList<>();
        for (int i = 0; i < relays.size(); i++) {
            active.add(i);
        }
        int reported = -1;
        while (true) {
            long elapsed = System.nanoTime() - start;
            active.removeIf(index -> !poll(index, elapsed));
            int count = flows();
            if (count != reported) {
                reported = count;
                flows.accept(count);
            }
            if (active.isEmpty()) {
                break;
            }
            Thread.sleep(POLL_MILLIS);
        }
        for (MigratableNetwork each : interfaces) {
            for (Tether tether : each.tethers) {
                tether.awaitDisconnected(DRAIN_MILLIS);
            }
        }
        endpoints.forEach(Endpoint::awaitClosed);
    }

    /** Returns false if the interface has ended. */
    private boolean poll(int index, long elapsed) {
        AnchoredInterface relay = relays.get(index);
        boolean expired =
                settings.linger().minusNanos(elapsed).isNegative()
                        && (relay.hasReleasedPorts() || elapsed > PORTS_NANOS);
        if (!expired && relay.poll()) {
            return true;
        }
        relay.close();
        interfaces.get(index).network.migration().abort();
        return false;
    }

    /** Ends an anchor: both ends of its remaining connections receive resets. Any thread. */
    @Override
    public synchronized void close() {
        if (anchor != null) {
            anchor.close();
        }
        for (MigratableNetwork each : interfaces) {
            each.tethers.forEach(Tether::close);
            each.network.close();
        }
    }
}
