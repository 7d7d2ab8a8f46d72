package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.queztl.linux.DeviceFile;
import io.queztl.linux.EventCounter;
import io.queztl.linux.LinuxException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * KVM's table of interrupt routes, each a message to the local APICs. It is learnt from the
 * messages that come, so no device has to say which it has, and a snapshot has nothing of it.
 *
 * <pre>
 *   0 …       level-triggered messages: only of these KVM tells the ends
 *   PINS …    edges that come often, each with a descriptor that sends it (irqfd)
 *   ASSIGNED … edges that devices of the host send, by their own descriptors
 * </pre>
 */
final class Routes implements AutoCloseable {
    /**
     * The most routes KVM looks at for ends of interrupts, an input of the I/O APIC each in its
     * view.
     */
    static final int PINS = 24;

    /** From how many of them on a message is worth a route, for which all vCPUs are interrupted. */
    private static final int OFTEN = 32;

    /** None is ever given back, since a thread may be about to use it; further edges have none. */
    private static final int MOST_EDGES = 128;

    private static final int ASSIGNED = PINS + MOST_EDGES, DEASSIGN = 1;
    private static final int HEADER = 8, ROUTE_BYTES = 48, MSI = 2;
    private static final int LOGICAL = 4, DESTINATION = 0xff << 12, DELIVERY_MODE = 0x700;

    /** As an MSI (SDM volume 3, 11.11). */
    record Message(long address, int data) {
        /**
         * Only such a one is in its APIC when the write to a descriptor returns. Others KVM may
         * leave to a thread of its own, and a snapshot would miss them.
         */
        boolean isForOneCpu() {
            return (address & LOGICAL) == 0
                    && (address & DESTINATION) != DESTINATION
                    && (data & DELIVERY_MODE) == 0;
        }
    }

    private final DeviceFile vm;
    private final Map<Message, EventCounter> descriptors = new ConcurrentHashMap<>();

    // guarded by this
    private final SequencedSet<Message> level = new LinkedHashSet<>();
    private final List<Message> edges = new ArrayList<>();
    private final Map<Message, Integer> counts = new HashMap<>();
    private final Map<EventCounter, Assigned> assigned = new HashMap<>();
    private final BitSet assignedRoutes = new BitSet();
    private int connections;
    private boolean learns = true;

    private record Assigned(int route, Message edge) {}

    Routes(DeviceFile vm) {
        this.vm = vm;
    }

    /** KVM must know a level-triggered message before it comes; the oldest makes room. */
    synchronized void announce(Message message) {
        boolean known = level.contains(message);
        level.addLast(message);
        if (!known) {
            if (level.size() > PINS) {
                level.removeFirst();
            }
            boolean _ = tell();
        }
    }

    /** What sends an edge when it is added to, or null. */
    @Nullable EventCounter descriptor(Message edge) {
        return descriptors.get(edge);
    }

    /** How many there are. */
    int descriptors() {
        return descriptors.size();
    }

    /** An APIC has taken an edge that has no descriptor. */
    void taken(Message edge) {
        if (edge.isForOneCpu()) {
            count(edge);
        }
    }

    private synchronized void count(Message edge) {
        if (counts.size() > MOST_EDGES) {
            counts.clear();
        }
        if (learns && counts.merge(edge, 1, Integer::sum) >= OFTEN && !edges.contains(edge)) {
            edges.add(edge);
            learns = tell() && connect(edge, PINS + edges.size() - 1) && edges.size() < MOST_EDGES;
        }
    }

    private boolean connect(Message edge, int route) {
        EventCounter counter;
        try {
            counter = new EventCounter();
        } catch (LinuxException e) {
            return false; // this process has all descriptors that it may have
        }
        if (!irqfd(counter, route, 0)) {
            counter.close();
            return false;
        }
        descriptors.put(edge, counter);
        return true;
    }

    private boolean irqfd(EventCounter counter, int route, int flags) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment request = local.allocate(Request.IRQFD.bytes, 8);
            counter.withDescriptor(descriptor -> request.set(JAVA_INT, 0, descriptor));
            request.set(JAVA_INT, 4, route);
            request.set(JAVA_INT, 8, flags);
            return Request.IRQFD.attempt(vm, request) >= 0;
        }
    }

    /** Makes a device's counter send an edge; false if KVM has no route left. */
    synchronized boolean assign(EventCounter counter, Message edge) {
        int route = assignedRoutes.nextClearBit(ASSIGNED);
        assigned.put(counter, new Assigned(route, edge));
        if (!tell() || !irqfd(counter, route, 0)) {
            assigned.remove(counter);
            return false;
        }
        assignedRoutes.set(route);
        connections++;
        return true;
    }

    /** Undoes {@link #assign}. */
    synchronized void release(EventCounter counter) {
        if (assigned.remove(counter) instanceof Assigned old) {
            boolean _ = irqfd(counter, old.route, DEASSIGN);
            assignedRoutes.clear(old.route);
        }
    }

    /** How often {@link #assign} has succeeded. */
    synchronized int connections() {
        return connections;
    }

    private boolean tell() {
        try (Arena local = Arena.ofConfined()) {
            int count = level.size() + edges.size() + assigned.size();
            MemorySegment table = local.allocate(HEADER + (long) ROUTE_BYTES * count, 8);
            table.set(JAVA_INT, 0, count);
            int n = 0;
            for (Message m : level) {
                write(table, n, n, m);
                n++;
            }
            for (int k = 0; k < edges.size(); k++) {
                write(table, n++, PINS + k, edges.get(k));
            }
            for (Assigned each : assigned.values()) {
                write(table, n++, each.route, each.edge);
            }
            return Request.SET_GSI_ROUTING.attempt(vm, table) >= 0;
        }
    }

    private static void write(MemorySegment table, int entry, int route, Message m) {
        long at = HEADER + (long) ROUTE_BYTES * entry;
        table.set(JAVA_INT, at, route);
        table.set(JAVA_INT, at + 4, MSI);
        table.set(JAVA_INT, at + 16, (int) m.address);
        table.set(JAVA_INT, at + 24, m.data);
    }

    @Override
    public synchronized void close() {
        learns = false;
        descriptors.values().forEach(EventCounter::close);
    }
}
