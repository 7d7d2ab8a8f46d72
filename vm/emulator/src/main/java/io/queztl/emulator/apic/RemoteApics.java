package io.queztl.emulator.apic;

import io.queztl.machine.cpu.Topology;
import io.queztl.machine.node.OtherNodes;

/**
 * The part of the bus between local APICs that leads to the other nodes of a distributed VM. A
 * message is one word:
 *
 * <pre>
 *   7:0 vector   10:8 delivery mode   11 logical   12 level-triggered   13 from an x2APIC
 *   17:16 kind   31:24 the node where it began   63:32 destination
 * </pre>
 */
final class RemoteApics {
    private static final int LOGICAL = 1 << 11, LEVEL = 1 << 12, WIDE = 1 << 13;
    private static final int INTERRUPT = 0, END_OF_INTERRUPT = 1, UNHALT = 2, LINT1 = 3;

    private final ApicSystem local;
    private final Topology topology;
    private final OtherNodes peers;

    RemoteApics(ApicSystem local, Topology topology, OtherNodes peers) {
        this.local = local;
        this.topology = topology;
        this.peers = peers;
    }

    private long message(int kind, int destination, int bits) {
        return (long) destination << 32 | peers.self() << 24 | kind << 16 | bits;
    }

    /**
     * Sends an interrupt to the nodes that may have a receiver.
     *
     * @return false if none can
     */
    boolean send(
            int destination, boolean logical, int mode, int vector, boolean level, boolean wide) {
        int flags = (logical ? LOGICAL : 0) | (level ? LEVEL : 0) | (wide ? WIDE : 0);
        long message = message(INTERRUPT, destination, vector | mode << 8 | flags);
        if (!logical && destination != (wide ? -1 : 0xff)) {
            return sendToApic(destination, message);
        }
        if (mode == DeliveryMode.LOWEST_PRIORITY) {
            passOn(message);
        } else {
            broadcast(message);
        }
        return true;
    }

    /** Tells the I/O APIC that a level-triggered interrupt has ended; false on its own node. */
    boolean endOfInterrupt(int vector) {
        if (peers.self() != 0) {
            peers.interrupt(0, message(END_OF_INTERRUPT, 0, vector));
        }
        return peers.self() != 0;
    }

    void unhalt(int apicId) {
        sendToApic(apicId, message(UNHALT, apicId, 0));
    }

    void lint1() {
        broadcast(message(LINT1, 0, 0));
    }

    private boolean sendToApic(int apicId, long message) {
        int index = topology.indexOf(apicId);
        boolean remote = index >= 0 && topology.nodeOf(index) != peers.self();
        if (remote) {
            peers.interrupt(topology.nodeOf(index), message);
        }
        return remote;
    }

    private void broadcast(long message) {
        for (int node = 0; node < topology.nodes(); node++) {
            if (node != peers.self()) {
                peers.interrupt(node, message);
            }
        }
    }

    /** Only one APIC may accept a lowest-priority interrupt, so the nodes try in turn. */
    private void passOn(long message) {
        int next = (peers.self() + 1) % topology.nodes();
        if (next != ((int) message >>> 24) % topology.nodes()) {
            peers.interrupt(next, message);
        }
    }

    /** Carries out another node's message. */
    void receive(long message) {
        int destination = (int) (message >>> 32);
        int bits = (int) message;
        int mode = bits >>> 8 & 7;
        switch (bits >>> 16 & 3) {
            case END_OF_INTERRUPT -> local.endOfInterrupt(bits & 0xff);
            case UNHALT -> {
                if (local.withId(destination) instanceof LocalApic apic) {
                    apic.unhalt();
                }
            }
            case LINT1 -> local.localApics().forEach(LocalApic::lint1);
            default -> {
                boolean accepted =
                        local.deliverHere(
                                destination,
                                (bits & LOGICAL) != 0,
                                mode,
                                bits & 0xff,
                                (bits & LEVEL) != 0,
                                (bits & WIDE) != 0);
                if (!accepted && mode == DeliveryMode.LOWEST_PRIORITY) {
                    passOn(message);
                }
            }
        }
    }
}
