package io.queztl.devices.virtio.net;

import static io.queztl.devices.virtio.net.NetLayout.*;

import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.NetworkBackend;
import io.queztl.devices.net.NetworkBackend.Offloads;
import io.queztl.devices.net.PublishedPort;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioFeatures;
import io.queztl.devices.virtio.Virtqueue;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Snapshottable;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;

/**
 * A network interface (VirtIO 1.2, 5.1) in front of a {@link NetworkBackend}. Packets are copied
 * once in either direction, so the backend never sees memory that a guest can change.
 *
 * <p>Threads: worker 0 serves the control queue and notifies the backend of new receive buffers;
 * one more worker per queue pair transmits what the vCPU leaves to it. The backend's own threads
 * deliver.
 *
 * <p>Lock order: a lane's monitor, then the lock of its queue.
 */
public final class VirtioNet extends VirtioDevice implements Snapshottable<VirtioNetState> {
    /** VirtIO device type. */
    public static final int DEVICE_ID = 1;

    /** PCI class: Ethernet controller. */
    public static final int PCI_CLASS = 0x02_0000;

    /** The smallest MTU that may be advertised to a driver (5.1.4). */
    public static final int MIN_MTU = 68;

    /** The largest one. */
    public static final int MAX_MTU = 65_535;

    private static final int QUEUE_SIZE = 256;
    private static final int CONTROL_SIZE = 64;

    /** Packets after which the driver gets its buffers back, and the backend flushes. */
    private static final int BATCH = 64;

    /** More than this is a stream, which a worker sends while the vCPU makes the next packets. */
    private static final int NOW_BYTES = 4 << 10;

    private static final int MIN_FRAME = 60;
    private static final short RARP = (short) 0x8035;

    /** Ethernet, IPv4, their address lengths, and the operation "request reverse". */
    private static final long RARP_REQUEST = 0x0001_0800_0604_0003L;

    private final NetworkBackend backend;
    private volatile long ownMac;
    private final int pairs;
    private final boolean mtu;
    private final ReceiveLane[] receivers;
    private final Sender[] senders;
    private final DescriptorChain command;
    private final ControlQueue control;
    private volatile ReceiveFilter filter;
    private volatile int activePairs = 1;
    private volatile long guestOffloads;
    private volatile boolean mergeable;
    private volatile boolean ready;
    // guarded by linkLock
    private final Object linkLock = new Object();
    private boolean announce;
    private boolean started;

    /**
     * @param name for threads and messages
     * @param backend receives its frames, closed by its owner after this device
     * @param mac its address unless the driver sets another
     * @param mtu the largest IP packet in bytes, as advertised to the driver; 0 to advertise none
     * @param pairs pairs of queues, 1–16; more than one if the backend can make use of them
     */
    public VirtioNet(
            String name,
            GuestMemory memory,
            NetworkBackend backend,
            MacAddress mac,
            int mtu,
            int pairs) {
        super(name, DEVICE_ID, memory, CONFIG_BYTES, pairs + 1, sizes(pairs));
        this.backend = backend;
        this.pairs = pairs;
        this.mtu = mtu != 0;
        ownMac = mac.value();
        filter = ReceiveFilter.open(ownMac);
        receivers = new ReceiveLane[pairs];
        senders = new Sender[pairs];
        for (int i = 0; i < pairs; i++) {
            receivers[i] = new ReceiveLane(memory);
            senders[i] = new Sender(i);
        }
        command = new DescriptorChain(memory);
        control = new ControlQueue(this);
        showMac(ownMac);
        setConfig(MAX_PAIRS, 2, pairs);
        setConfig(MTU, 2, mtu);
        showStatus();
    }

    private static int[] sizes(int pairs) {
        int[] sizes = new int[2 * pairs + 1];
        Arrays.fill(sizes, QUEUE_SIZE);
        sizes[2 * pairs] = CONTROL_SIZE;
        return sizes;
    }

    /** The address that it has unless the driver sets another. */
    public MacAddress mac() {
        return new MacAddress(ownMac);
    }

    /** Takes another address as its own, such as that at a migration's source; while paused. */
    public void adoptMac(MacAddress mac) {
        if (filter.mac() == ownMac) {
            filter(ReceiveFilter.open(mac.value()));
        }
        ownMac = mac.value();
    }

    @Override
    protected long deviceFeatures() {
        Offloads host = backend.offloads();
        long features =
                F_MAC
                        | F_STATUS
                        | F_MRG_RXBUF
                        | F_CTRL_VQ
                        | F_CTRL_RX
                        | F_CTRL_RX_EXTRA
                        | F_CTRL_VLAN
                        | F_CTRL_MAC_ADDR
                        | F_GUEST_ANNOUNCE
                        | F_CTRL_GUEST_OFFLOADS
                        | GUEST_OFFLOADS;
        if (host.checksum()) {
            features |= F_CSUM;
            features |= host.tcp4() ? F_HOST_TSO4 : 0;
            features |= host.tcp6() ? F_HOST_TSO6 : 0;
            features |= host.ecn() ? F_HOST_ECN : 0;
        }
        features |= mtu ? F_MTU : 0;
        return pairs > 1 ? features | F_MQ : features;
    }

    /**
     * With a packed ring and {@code napi_tx=0}, Linux never turns the interrupts of sent packets
     * off ({@code event_triggered} in its {@code virtio_ring.c}). Each would wake another vCPU.
     */
    @Override
    protected long withheldFeatures() {
        return VirtioFeatures.PACKED_RING;
    }

    @Override
    protected int workerOf(int queue) {
        return (queue & 1) == 1 ? 1 + queue / 2 : 0;
    }

    @Override
    protected boolean carriesInput(int queue) {
        return (queue & 1) == 0;
    }

    private int controlQueue() {
        return negotiated(F_MQ) ? 2 * pairs : 2;
    }

    // ---- the guest sends

    @Override
    protected void process(int queue, Virtqueue ring) {
        if (queue == controlQueue()) {
            control(queue, ring);
        } else if (!ready) {
            return; // a driver that does not wait until it has set DRIVER_OK
        } else if ((queue & 1) == 1) {
            senders[queue / 2].send(queue, ring);
        } else {
            // Each later buffer is taken without asking; ReceiveLane asks when it lacks some.
            ring.disableNotifications();
        }
    }

    @Override
    protected boolean quick(int queue) {
        return ready && (queue & 1) == 1;
    }

    /** Under KVM an exit to this process costs more than the worker's wake-up. */
    @Override
    protected boolean hasOneWorker(int queue) {
        return true;
    }

    @Override
    protected boolean processNow(int queue, Virtqueue ring) {
        return senders[queue / 2].sendNow(queue, ring);
    }

    @Override
    protected void processed(int queue) {
        if (!ready || queue == controlQueue()) {
            return;
        }
        if ((queue & 1) == 0) {
            backend.receiverReady();
        } else {
            backend.flush(queue / 2);
        }
    }

    private void control(int queue, Virtqueue ring) {
        if (!negotiated(F_CTRL_VQ)) {
            return;
        }
        do {
            ring.disableNotifications();
            while (ring.pop(command)) {
                int ack = control.run(command);
                command.skipWritable(command.writable() - 1);
                command.write8(ack);
                ring.push(command, command.written());
                complete(queue, ring);
            }
        } while (ring.enableNotifications());
    }

    /** Sends the packets that a guest has left in its queues when it powered off. */
    public void sendRest() {
        for (int pair = 0; pair < pairs; pair++) {
            int queue = 2 * pair + 1;
            for (int sent = 0; sent < QUEUE_SIZE && queue != controlQueue(); sent += BATCH) {
                if (withQueue(queue, ring -> process(queue, ring))) {
                    processed(queue);
                }
            }
        }
    }

    /** What one transmit queue needs. */
    private final class Sender {
        private final int pair;
        private final DescriptorChain chain = new DescriptorChain(memory);
        private final ByteBuffer packet =
                ByteBuffer.allocateDirect(NetworkBackend.MAX_PACKET_BYTES);
        private final MemorySegment bytes = MemorySegment.ofBuffer(packet);

        Sender(int pair) {
            this.pair = pair;
        }

        void send(int queue, Virtqueue ring) {
            ring.disableNotifications();
            int sent = 0;
            while (sent < BATCH && ring.pop(chain)) {
                send();
                ring.push(chain, 0);
                sent++;
            }
            if (sent > 0) {
                completeAtOnce(queue, ring); // Output is no input.
            }
            // Served again after the flush, for which the lock must be free.
            if (sent == BATCH || ring.enableNotifications()) {
                kick(queue);
            }
        }

        /** Sends on a vCPU what the backend takes there; false if more is left. */
        boolean sendNow(int queue, Virtqueue ring) {
            long left = NOW_BYTES;
            boolean all = true;
            do {
                while (all && ring.pop(chain)) {
                    long length = chain.readable();
                    all = length <= left && read() && backend.sendNow(packet);
                    if (all) {
                        ring.push(chain, 0);
                        left -= length;
                    } else {
                        ring.unpop(chain);
                    }
                }
            } while (all && ring.enableNotifications());
            if (left < NOW_BYTES) {
                completeAtOnce(queue, ring);
            }
            return all;
        }

        private void send() {
            if (read()) {
                backend.send(pair, packet);
            } else {
                guestError("a packet of %d bytes".formatted(chain.readable()));
            }
        }

        /** Copies the chain's packet; false if no packet has its length. */
        private boolean read() {
            long length = chain.readable();
            if (length < NetworkBackend.HEADER_BYTES + ETHERNET_HEADER
                    || length > NetworkBackend.MAX_PACKET_BYTES) {
                return false;
            }
            chain.read(bytes, 0, length);
            packet.clear().limit((int) length);
            return true;
        }
    }

    // ---- the guest receives

    private final class Receiver implements NetworkBackend.Receiver {
        @Override
        public boolean deliver(ByteBuffer packet) {
            return VirtioNet.this.deliver(0, packet);
        }

        @Override
        public boolean deliver(int queue, ByteBuffer packet) {
            return VirtioNet.this.deliver(queue, packet);
        }

        @Override
        public void linkChanged() {
            VirtioNet.this.linkChanged();
        }
    }

    private boolean deliver(int source, ByteBuffer packet) {
        int bytes = packet.remaining();
        if (bytes < NetworkBackend.HEADER_BYTES + ETHERNET_HEADER
                || bytes > NetworkBackend.MAX_PACKET_BYTES
                || !filter.accepts(packet, packet.position() + NetworkBackend.HEADER_BYTES)) {
            return true;
        }
        int pair = source % activePairs;
        int queue = 2 * pair;
        ReceiveLane lane = receivers[pair];
        ReceiveLane.Result[] result = {ReceiveLane.Result.NO_ROOM};
        synchronized (lane) {
            withQueue(
                    queue,
                    ring -> {
                        result[0] = lane.deliver(ring, packet, mergeable);
                        if (result[0] == ReceiveLane.Result.DELIVERED) {
                            complete(queue, ring);
                        }
                    });
        }
        if (result[0] == ReceiveLane.Result.TOO_LARGE) {
            guestError("receive buffers too small for %d bytes".formatted(bytes));
        }
        return result[0] != ReceiveLane.Result.NO_ROOM;
    }

    private void linkChanged() {
        boolean up = backend.linkUp();
        synchronized (linkLock) {
            // Switches that had learnt this station's location may have forgotten it.
            announce = up && negotiated(F_GUEST_ANNOUNCE);
        }
        showStatus();
        configChanged();
    }

    /**
     * Lets switches find the guest after a migration: broadcasts a RARP request (RFC 903) in its
     * name, and asks a driver that supports it to announce its addresses. The device must be
     * running.
     */
    public void announce() {
        long mac = filter.mac();
        ByteBuffer request = ByteBuffer.allocateDirect(NetworkBackend.HEADER_BYTES + MIN_FRAME);
        request.position(NetworkBackend.HEADER_BYTES).putInt(-1).putShort((short) -1);
        putMac(request, mac).putShort(RARP).putLong(RARP_REQUEST);
        putMac(request, mac).putInt(0);
        putMac(request, mac).clear();
        // Under the lock of the first transmit queue, like the guest's packets.
        if (ready && withQueue(1, _ -> backend.send(0, request))) {
            backend.flush(0);
        }
        linkChanged();
    }

    private static ByteBuffer putMac(ByteBuffer frame, long mac) {
        return frame.putShort((short) (mac >>> 32)).putInt((int) mac);
    }

    private void showStatus() {
        synchronized (linkLock) {
            int link = backend.linkUp() ? S_LINK_UP : 0;
            setConfig(STATUS, 2, link | (announce ? S_ANNOUNCE : 0));
        }
    }

    private void showMac(long mac) {
        for (int i = 0; i < 6; i++) {
            setConfig(MAC + i, 1, mac >>> 40 - 8 * i);
        }
    }

    // ---- life

    @Override
    protected void activated() {
        if (negotiated(F_CTRL_VLAN)) {
            filter = filter.withoutVlans();
        }
        guestOffloads = offeredToDriver();
        tellBackend();
    }

    /** The features that the driver has chosen of those that say what it takes undone. */
    private long offeredToDriver() {
        long bits = 0;
        for (long left = GUEST_OFFLOADS; left != 0; left &= left - 1) {
            long bit = Long.lowestOneBit(left);
            bits |= negotiated(bit) ? bit : 0;
        }
        return bits;
    }

    private void tellBackend() {
        mergeable = negotiated(F_MRG_RXBUF);
        boolean first;
        synchronized (linkLock) {
            first = !started;
            started = true;
        }
        if (first) {
            backend.start(new Receiver());
        }
        backend.activeQueues(activePairs);
        tellOffloads();
        showStatus();
        ready = true;
    }

    private void tellOffloads() {
        long bits = guestOffloads;
        boolean checksum = (bits & F_GUEST_CSUM) != 0;
        boolean tcp4 = checksum && (bits & F_GUEST_TSO4) != 0;
        boolean tcp6 = checksum && (bits & F_GUEST_TSO6) != 0;
        boolean ecn = (tcp4 || tcp6) && (bits & F_GUEST_ECN) != 0;
        backend.guestOffloads(new Offloads(checksum, tcp4, tcp6, ecn));
    }

    @Override
    protected void deviceReset() {
        filter = ReceiveFilter.open(ownMac);
        showMac(ownMac);
        activePairs = 1;
        guestOffloads = 0;
        mergeable = false;
        ready = false;
        boolean told;
        synchronized (linkLock) {
            announce = false;
            told = started;
        }
        showStatus();
        if (told) {
            backend.activeQueues(1);
            backend.guestOffloads(Offloads.NONE);
        }
    }

    /** The host ports that are forwarded to the guest. */
    public List<PublishedPort> published() {
        return backend.published();
    }

    // ---- for the control queue

    boolean hasFeature(long feature) {
        return negotiated(feature);
    }

    ReceiveFilter filter() {
        return filter;
    }

    void filter(ReceiveFilter wanted) {
        filter = wanted;
        showMac(wanted.mac());
    }

    void changeMac(long mac) {
        long before = filter.mac();
        filter(filter.withMac(mac));
        backend.guestMacChanged(before, mac);
    }

    /** Uses this many pairs of queues; false if there are not so many. */
    boolean activePairs(int count) {
        if (count < 1 || count > pairs) {
            return false;
        }
        activePairs = count;
        backend.activeQueues(count);
        return true;
    }

    /** Sets what the driver takes undone; false if that was not negotiated. */
    boolean guestOffloads(long bits) {
        if ((bits & ~offeredToDriver()) != 0) {
            return false;
        }
        guestOffloads = bits;
        tellOffloads();
        return true;
    }

    void announced() {
        synchronized (linkLock) {
            announce = false;
        }
        showStatus();
    }

    /** A copy of its state. */
    @Override
    public VirtioNetState state() {
        return atRest(() -> {
            synchronized (linkLock) {
                return new VirtioNetState(
                        commonState(), filter, activePairs, guestOffloads, announce);
            }
        });
    }

    /**
     * Replaces its state.
     *
     * @throws IllegalArgumentException if it is of a device with other queues
     */
    @Override
    public void restore(VirtioNetState state) {
        atRest(() -> {
            ready = false;
            restoreCommon(state.common());
            filter(state.filter());
            activePairs = Math.clamp(state.pairs(), 1, pairs);
            guestOffloads = state.guestOffloads() & GUEST_OFFLOADS;
            synchronized (linkLock) {
                announce = state.announce();
            }
            return true;
        });
        if (live()) {
            tellBackend();
        } else {
            showStatus();
        }
    }

    /** With its own address: the state may be that of a machine that this one is a copy of. */
    @Override
    public void reset(VirtioNetState powerOn) {
        restore(
                new VirtioNetState(
                        powerOn.common(),
                        ReceiveFilter.open(ownMac),
                        powerOn.pairs(),
                        powerOn.guestOffloads(),
                        powerOn.announce()));
    }
}
