package io.queztl.devices.net;

import io.queztl.linux.OwnProcess;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/**
 * A port of a switch between VMs of one user on one host. Each port has a connection to every other
 * ({@link PortMesh}) and learns for itself which station is behind which. Packets cross with their
 * VirtIO headers: what one guest leaves undone the other takes undone, or the receiving port does
 * it. What a slow port does not take is dropped. Packets of other ports are not trusted.
 */
public final class SwitchNetwork implements NetworkBackend {
    /** "QZSW" and a version. */
    private static final long HELLO = 0x515a_5357_0000_0001L;

    private final PortMesh mesh;
    private final GuestPort guest = new GuestPort();
    private final OffloadFinisher finisher = new OffloadFinisher();
    private final StationTable<PortMesh.Peer> stations = new StationTable<>(System::nanoTime);
    private final AtomicLong dropped = new AtomicLong();
    private volatile Offloads guestOffloads = Offloads.NONE;

    private SwitchNetwork(SwitchFolder folder, SwitchFolder.Port port) throws IOException {
        mesh = new PortMesh(folder, port, HELLO, "queztl-switch", new Others());
    }

    /**
     * Joins the switch whose ports meet in a folder, which is made if need be.
     *
     * @throws IOException with an error message for the user
     */
    public static SwitchNetwork join(Path path) throws IOException {
        try {
            SwitchFolder folder = SwitchFolder.open(path);
            SwitchFolder.Port port = folder.join(PortMesh.MAX_PEERS, SwitchNetwork::name);
            SwitchNetwork network = new SwitchNetwork(folder, port);
            network.mesh.start();
            return network;
        } catch (IOException | IllegalArgumentException e) {
            throw new IOException(
                    "cannot join the switch in %s: %s".formatted(path, e.getMessage()), e);
        }
    }

    /** A process may have several ports. */
    private static String name(Predicate<String> taken) {
        for (int n = 0; ; n++) {
            String name = OwnProcess.pid() + "-" + n;
            if (!taken.test(name)) {
                return name;
            }
        }
    }

    /** How many other ports there are. */
    public int peers() {
        return mesh.peers().size();
    }

    /** Packets for which a port had no room, or whose headers did not fit them. */
    public long dropped() {
        return dropped.get();
    }

    @Override
    public Offloads offloads() {
        return Offloads.ALL;
    }

    @Override
    public void guestOffloads(Offloads offloads) {
        guestOffloads = offloads;
    }

    @Override
    public void start(Receiver receiver) {
        guest.start(receiver);
    }

    // ---- the guest sends

    @Override
    public void send(ByteBuffer packet) {
        List<PortMesh.Peer> all = mesh.peers();
        PortMesh.Peer one = all.isEmpty() ? null : stations.find(address(packet, HEADER_BYTES));
        if (one != null) {
            send(one, packet);
            return;
        }
        for (int i = 0; i < all.size(); i++) {
            send(all.get(i), packet);
        }
    }

    private void send(PortMesh.Peer peer, ByteBuffer packet) {
        if (!mesh.send(peer, packet)) {
            dropped.incrementAndGet();
        }
    }

    @Override
    public void flush(int queue) {
        mesh.flush();
    }

    private static long address(ByteBuffer packet, int at) {
        long first = packet.getShort(packet.position() + at) & 0xffffL;
        return first << 32 | packet.getInt(packet.position() + at + 2) & 0xffff_ffffL;
    }

    @Override
    public void receiverReady() {
        guest.ready();
    }

    // ---- the others send

    private final class Others implements PortMesh.Owner {
        @Override
        public void received(PortMesh.Peer peer, ByteBuffer packet) {
            stations.heard(address(packet, HEADER_BYTES + 6), peer);
            if (!finisher.finish(packet, guestOffloads, SwitchNetwork.this::deliver)) {
                dropped.incrementAndGet();
            }
        }

        @Override
        public void left(PortMesh.Peer peer) {
            stations.forget(peer);
        }
    }

    private void deliver(ByteBuffer packet) {
        guest.deliver(packet, mesh::flush);
    }

    @Override
    public void close() {
        guest.close();
        mesh.close();
    }
}
