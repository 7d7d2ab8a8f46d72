package io.queztl.emulator.apic;

import io.queztl.machine.cpu.Topology;
import io.queztl.machine.irq.ExternalInterrupts;
import io.queztl.machine.irq.LocalApics;
import io.queztl.machine.irq.LocalApicsState;
import io.queztl.machine.node.OtherNodes;
import io.queztl.machine.time.Timers;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The local APICs of a VM and the bus between them: routes inter-processor interrupts,
 * message-signalled interrupts and the I/O APIC's messages (SDM volume 3, 11.6 and 11.11).
 */
public final class ApicSystem implements LocalApics {
    private final Topology topology;

    /** Those of this process, and the index of the first one's vCPU. */
    private final LocalApic[] apics;

    private final int first;
    private final @Nullable RemoteApics remote;
    private volatile IntConsumer endOfInterrupt = vector -> {};

    /** Where the search for the least busy APIC starts; a race only makes it less fair. */
    private int rotation;

    /**
     * @param cpus the number of vCPUs, at least 1; APIC ids are their indices
     * @param timers run the APIC timers
     */
    public ApicSystem(int cpus, Timers timers) {
        this(new Topology(cpus, 1), null, timers);
    }

    /**
     * Creates the APICs of a VM with NUMA nodes.
     *
     * @param peers if not null, only this node's APICs are made, and the others get messages
     */
    public ApicSystem(Topology topology, @Nullable OtherNodes peers, Timers timers) {
        this.topology = topology;
        apics = new LocalApic[peers == null ? topology.cpus() : topology.cpusPerNode()];
        first = peers == null ? 0 : peers.self() * apics.length;
        for (int i = 0; i < apics.length; i++) {
            apics[i] = new LocalApic(topology.apicId(first + i), this, timers);
        }
        if (peers == null) {
            remote = null;
        } else {
            remote = new RemoteApics(this, topology, peers);
            peers.onInterrupt(remote::receive);
        }
    }

    /** Returns the APIC with an id, if it is in this process. */
    @Nullable LocalApic withId(int id) {
        int at = (topology.nodes() == 1 ? id : topology.indexOf(id)) - first;
        return at >= 0 && at < apics.length ? apics[at] : null;
    }

    void unhalt(int apicId) {
        if (remote != null) {
            remote.unhalt(apicId);
        }
    }

    /** The local APICs in order of vCPU index. */
    public List<LocalApic> localApics() {
        return List.of(apics);
    }

    /** Says whom the local APIC of a vCPU signals. */
    public void attach(int index, VcpuSignals signals) {
        apics[index].attach(signals);
    }

    @Override
    public void external(ExternalInterrupts controller) {
        apics[0].external(controller);
    }

    @Override
    public void externalChanged() {
        apics[0].externalChanged();
    }

    @Override
    public void onEndOfInterrupt(IntConsumer listener) {
        endOfInterrupt = listener;
    }

    @Override
    public void nmi() {
        for (LocalApic apic : apics) {
            apic.lint1();
        }
        if (remote != null) {
            remote.lint1();
        }
    }

    void endOfInterrupt(int vector) {
        if (remote == null || !remote.endOfInterrupt(vector)) {
            endOfInterrupt.accept(vector);
        }
    }

    @Override
    public boolean deliver(long address, int data) {
        if (address >>> 20 != 0xfee) {
            return false; // an ordinary memory write, which is not for us
        }
        int destination = (int) (address >>> 12) & 0xff;
        boolean logical = (address & 4) != 0;
        boolean redirect = (address & 8) != 0;
        int mode = data >>> 8 & 7;
        if (redirect && mode == DeliveryMode.FIXED) {
            mode = DeliveryMode.LOWEST_PRIORITY;
        }
        boolean level = (data & 0x8000) != 0;
        if (level && (data & 0x4000) == 0) {
            return false; // deassert message
        }
        return deliver(destination, logical, mode, data & 0xff, level, false);
    }

    /** Carries out a write of the ICR; {@code wide} if the destination has 32 bits. */
    void interProcessor(LocalApic source, int command, int destination, boolean wide) {
        int vector = command & 0xff;
        int mode = command >>> 8 & 7;
        boolean logical = (command & 0x800) != 0;
        boolean assertion = (command & 0x4000) != 0;
        boolean level = (command & 0x8000) != 0;
        if (mode == DeliveryMode.INIT && level && !assertion) {
            return; // INIT level de-assert: nothing since the Pentium
        }
        if (mode == 3 || mode == DeliveryMode.EXTINT) {
            return; // reserved in the ICR
        }
        if (mode <= DeliveryMode.LOWEST_PRIORITY && vector < 16) {
            source.sendError();
            return;
        }
        switch (command >>> 18 & 3) {
            case 0 -> {
                deliver(destination, logical, mode, vector, false, wide);
            }
            case 1 -> {
                if (mode == DeliveryMode.FIXED) {
                    source.accept(mode, vector, false);
                }
            }
            case 2 -> broadcast(null, mode, vector);
            default -> broadcast(source, mode, vector);
        }
    }

    private void broadcast(@Nullable LocalApic except, int mode, int vector) {
        for (LocalApic apic : apics) {
            if (apic != except) {
                apic.accept(mode, vector, false);
            }
        }
        if (remote != null) {
            int each = mode == DeliveryMode.LOWEST_PRIORITY ? DeliveryMode.FIXED : mode;
            remote.send(-1, false, each, vector, false, true);
        }
    }

    /**
     * Delivers a message to every APIC it names, or to the least busy for lowest-priority mode.
     *
     * @return true if at least one accepted it, or it was sent to another node
     */
    private boolean deliver(
            int destination, boolean logical, int mode, int vector, boolean level, boolean wide) {
        boolean accepted = deliverHere(destination, logical, mode, vector, level, wide);
        if (remote == null || accepted && mode == DeliveryMode.LOWEST_PRIORITY) {
            return accepted;
        }
        return remote.send(destination, logical, mode, vector, level, wide) || accepted;
    }

    /** Delivers a message to the APICs of this process only. */
    boolean deliverHere(
            int destination, boolean logical, int mode, int vector, boolean level, boolean wide) {
        if (mode == DeliveryMode.LOWEST_PRIORITY) {
            LocalApic best = leastBusy(destination, logical, wide);
            return best != null && best.accept(mode, vector, level);
        }
        if (!logical && destination != (wide ? -1 : 0xff)) {
            LocalApic apic = withId(destination);
            return apic != null && apic.accept(mode, vector, level);
        }
        boolean accepted = false;
        for (LocalApic apic : apics) {
            if (apic.matches(destination, logical, wide)) {
                accepted |= apic.accept(mode, vector, level);
            }
        }
        return accepted;
    }

    private @Nullable LocalApic leastBusy(int destination, boolean logical, boolean wide) {
        LocalApic best = null;
        int bestPriority = Integer.MAX_VALUE;
        int start = rotation;
        int count = apics.length;
        for (int i = 0; i < count; i++) {
            int index = (start + i) % count;
            LocalApic apic = apics[index];
            if (apic.matches(destination, logical, wide) && apic.softwareEnabled()) {
                int priority = apic.priority();
                if (priority < bestPriority) {
                    best = apic;
                    bestPriority = priority;
                    rotation = (index + 1) % count;
                }
            }
        }
        return best;
    }

    /** A copy of the registers of all local APICs. */
    @Override
    public LocalApicsState state() {
        return new LocalApicsState(Arrays.stream(apics).map(LocalApic::state).toList());
    }

    /**
     * Replaces the registers of all local APICs; to be done after the devices and the other
     * interrupt controllers are restored.
     */
    @Override
    public void restore(LocalApicsState state) {
        for (int i = 0; i < apics.length; i++) {
            apics[i].restore(state.localApics().get(i));
        }
    }
}
