package io.queztl.devices.net.user;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.EndpointState;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.NetworkBackend;
import io.queztl.devices.net.migration.AnchorSettings;
import io.queztl.devices.net.migration.MigratableNetwork;
import io.queztl.devices.net.migration.NetworkSource;
import io.queztl.devices.net.migration.NetworkTarget;
import io.queztl.devices.net.migration.RelayTransport;
import io.queztl.devices.net.migration.TargetNetworks;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A VM whose {@link TestGuest}s migrate from one set of networks to the next, as they would between
 * processes. It plays the network devices, which pause in the downtime.
 */
final class MigratingGuest implements AutoCloseable {
    /** Relay connections without encryption, which records the addresses of the anchors. */
    static final class PlainTransport implements RelayTransport {
        final List<InetSocketAddress> anchors = new CopyOnWriteArrayList<>();
        volatile @Nullable InetSocketAddress unreachable;

        @Override
        public Streams connect(InetSocketAddress anchor, String key) throws IOException {
            if (anchor.equals(unreachable)) {
                throw new IOException("no route");
            }
            anchors.add(anchor);
            return accept(new Socket(anchor.getAddress(), anchor.getPort()), key);
        }

        @Override
        public Streams accept(Socket socket, String key) throws IOException {
            return new Streams(socket, socket.getInputStream(), socket.getOutputStream());
        }
    }

    /** The source of a completed migration. */
    record Anchor(NetworkSource source, Thread thread, AtomicInteger flows) {
        void awaitEnd() throws InterruptedException {
            assertThat(thread.join(Duration.ofSeconds(60))).as("the anchor has ended").isTrue();
        }
    }

    final PlainTransport transport = new PlainTransport();
    final List<TestGuest> guests = new ArrayList<>();
    final List<String> warnings = new CopyOnWriteArrayList<>();
    Duration linger = Duration.ofMinutes(10);
    @Nullable NamedNetwork named;

    /** What the next target is built from. */
    UserNetworkOptions options;

    private final List<Anchor> anchors = new CopyOnWriteArrayList<>();
    private final Object transmit = new Object();
    private final Object receive = new Object();
    private volatile List<MigratableNetwork> current;
    private boolean paused;

    MigratingGuest(UserNetworkOptions options) throws IOException {
        this(options, List.of(new UserNetwork(options)));
    }

    MigratingGuest(UserNetworkOptions options, List<UserNetwork> networks) {
        this.options = options;
        current = networks.stream().map(MigratableNetwork::new).toList();
        for (int i = 0; i < networks.size(); i++) {
            guests.add(new TestGuest(networks.get(i), new Card(i), 1));
        }
        start(current);
        current.forEach(NetworkBackend::receiverReady);
    }

    TestGuest guest() {
        return guests.getFirst();
    }

    MigratableNetwork network() {
        return current.getFirst();
    }

    private void start(List<MigratableNetwork> networks) {
        for (int i = 0; i < networks.size(); i++) {
            MigratableNetwork network = networks.get(i);
            TestGuest guest = guests.get(i);
            network.start(
                    new NetworkBackend.Receiver() {
                        @Override
                        public boolean deliver(ByteBuffer packet) {
                            synchronized (receive) {
                                return !paused
                                        && current.contains(network)
                                        && guest.deliver(packet);
                            }
                        }

                        @Override
                        public void linkChanged() {}
                    });
            network.guestOffloads(guest.offloads);
        }
    }

    /** The steps of one migration. */
    final class Migration implements TargetNetworks {
        final NetworkSource source =
                new NetworkSource(
                        current, new AnchorSettings("127.0.0.1", 0, 0, "key", linger), transport);
        final List<MigratableNetwork> next = new ArrayList<>();
        final NetworkTarget target;

        Migration() throws IOException {
            for (int i = 0; i < guests.size(); i++) {
                next.add(
                        MigratableNetwork.incoming(
                                new UserNetwork(options.withForwards(List.of())),
                                i == 0 ? options.forwards() : List.of()));
            }
            target = new NetworkTarget(next, transport, warnings::add);
        }

        @Override
        public Endpoint standby(EndpointState state) throws IOException {
            if (named == null) {
                throw new IOException("no such network");
            }
            return Endpoint.standby(named, state);
        }

        @Override
        public List<PortForward> ownPorts(List<PortForward> ports, Consumer<Endpoint> joined) {
            return ports;
        }

        void preCopy() throws IOException {
            target.prepare(source.offer(), this);
            target.rehearse(source.rehearse());
            copyState();
            start(next);
        }

        private void copyState() {
            for (int i = 0; i < next.size(); i++) {
                next.get(i).restore(current.get(i).state());
            }
        }

        /** Pauses the guest for a few milliseconds, and resumes it at the target or here. */
        void downtime(boolean complete) throws IOException, InterruptedException {
            synchronized (transmit) {
                pause(true);
                target.paused(source.freeze());
                copyState();
                Thread.sleep(5);
                if (complete) {
                    target.takeOver();
                    List<MigratableNetwork> before = current;
                    current = next;
                    source.handOver();
                    before.forEach(NetworkBackend::close);
                } else {
                    cancel();
                }
                pause(false);
                current.forEach(NetworkBackend::receiverReady);
            }
        }

        void cancel() {
            target.abort();
            next.forEach(NetworkBackend::close);
            source.resume();
        }

        Anchor finish() {
            target.publishPorts();
            AtomicInteger flows = new AtomicInteger();
            Thread thread =
                    Thread.ofPlatform()
                            .daemon()
                            .start(() -> {
                                try (source) {
                                    source.relay(flows::set);
                                } catch (InterruptedException e) {
                                    Thread.currentThread().interrupt();
                                }
                            });
            Anchor anchor = new Anchor(source, thread, flows);
            anchors.add(anchor);
            return anchor;
        }
    }

    Anchor migrate() throws IOException, InterruptedException {
        Migration migration = new Migration();
        migration.preCopy();
        migration.downtime(true);
        return migration.finish();
    }

    void failToMigrate() throws IOException, InterruptedException {
        Migration migration = new Migration();
        migration.preCopy();
        migration.downtime(false);
    }

    void pause(boolean on) {
        synchronized (receive) {
            paused = on;
        }
    }

    /** Ends the VM, as a power-off does. */
    void end() {
        current.forEach(NetworkBackend::close);
    }

    @Override
    public void close() {
        long faults = network().network().statistics().faults();
        end();
        anchors.forEach(anchor -> anchor.source.close());
        assertThat(faults).as("faults of the network's own").isZero();
    }

    /** Passes what a guest sends to its present network. */
    private final class Card implements NetworkBackend {
        private final int index;

        Card(int index) {
            this.index = index;
        }

        @Override
        public Offloads offloads() {
            return Offloads.ALL;
        }

        @Override
        public void start(Receiver receiver) {}

        @Override
        public void guestOffloads(Offloads offloads) {
            current.get(index).guestOffloads(offloads);
        }

        @Override
        public void send(ByteBuffer packet) {
            synchronized (transmit) {
                current.get(index).send(packet);
            }
        }

        @Override
        public void flush(int queue) {
            synchronized (transmit) {
                current.get(index).flush(queue);
            }
        }

        @Override
        public void receiverReady() {}

        @Override
        public void close() {}
    }
}
