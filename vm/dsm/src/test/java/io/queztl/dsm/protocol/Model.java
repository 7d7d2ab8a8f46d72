package io.queztl.dsm.protocol;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Nodes that run {@link Protocol}, with all that a VM leaves to chance made a choice: who asks for
 * what, which connection delivers next, and when the local users give a page up. A page's content
 * is one bit, whether it is the latest.
 */
final class Model {
    /** A page on one node. */
    static final class Copy extends PageState {
        final int page;
        boolean latest;

        Copy(int page, int node, int home) {
            super(node, home, true);
            this.page = page;
            latest = node == home;
        }
    }

    record Packet(int page, long message, boolean latest) {}

    enum Action {
        READ,
        WRITE,
        ACCESS,
        GIVE,
        REVOKED,
        DELIVER
    }

    /** One choice; {@code other} is the receiver of a gift, or the sender of a delivery. */
    record Step(Action action, int node, int page, int other) {}

    /** Changes a message on its way, to show that the checks find a wrong protocol. */
    interface Fault {
        long apply(long message);
    }

    private final int nodes;
    private final int[] homes;
    private final Fault fault;
    private final Copy[][] copies;
    private final List<ArrayDeque<Packet>> channels = new ArrayList<>();
    private final List<Protocol<Copy>> protocols = new ArrayList<>();

    /** How many more requests and gifts there may be; negative for any number. */
    private int budget;

    Model(int nodes, int[] homes, int budget, Fault fault) {
        this.nodes = nodes;
        this.homes = homes.clone();
        this.budget = budget;
        this.fault = fault;
        copies = new Copy[nodes][homes.length];
        for (int node = 0; node < nodes; node++) {
            for (int page = 0; page < homes.length; page++) {
                copies[node][page] = new Copy(page, node, homes[page]);
            }
            for (int to = 0; to < nodes; to++) {
                channels.add(new ArrayDeque<>(0));
            }
            protocols.add(new Protocol<>(node, effects(node)));
        }
    }

    private Protocol.Effects<Copy> effects(int node) {
        return new Protocol.Effects<>() {
            @Override
            public void send(int to, Copy p, long message) {
                channel(node, to)
                        .add(
                                new Packet(
                                        p.page,
                                        fault.apply(message),
                                        Message.carriesData(message) && p.latest));
            }

            @Override
            public void revoke(Copy p, Access remaining) {
                // The order stays in the page until the step REVOKED.
            }
        };
    }

    private ArrayDeque<Packet> channel(int from, int to) {
        return channels.get(from * nodes + to);
    }

    /** Returns what can happen next. */
    List<Step> steps() {
        List<Step> steps = new ArrayList<>();
        for (int node = 0; node < nodes; node++) {
            for (Copy p : copies[node]) {
                addSteps(steps, node, p);
            }
            for (int from = 0; from < nodes; from++) {
                if (!channel(from, node).isEmpty()) {
                    steps.add(
                            new Step(
                                    Action.DELIVER,
                                    node,
                                    channel(from, node).element().page,
                                    from));
                }
            }
        }
        return steps;
    }

    private void addSteps(List<Step> steps, int node, Copy p) {
        if (p.access != Access.ABSENT) {
            steps.add(new Step(Action.ACCESS, node, p.page, 0));
        }
        if (p.order != 0) {
            steps.add(new Step(Action.REVOKED, node, p.page, 0));
        }
        if (budget == 0 || p.isRequested()) {
            return;
        }
        if (p.access == Access.ABSENT) {
            steps.add(new Step(Action.READ, node, p.page, 0));
        }
        if (p.access != Access.OWNED) {
            steps.add(new Step(Action.WRITE, node, p.page, 0));
        }
        for (int other = 0; other < nodes && p.untouched; other++) {
            if (other != node) {
                steps.add(new Step(Action.GIVE, node, p.page, other));
            }
        }
    }

    /**
     * Takes a step, and checks the result.
     *
     * @throws IllegalStateException if the protocol refuses a message, or a rule is broken
     */
    void take(Step step) {
        Protocol<Copy> protocol = protocols.get(step.node);
        Copy p = copies[step.node][step.page];
        switch (step.action) {
            case READ, WRITE -> protocol.request(p, Access.to(step.action == Action.WRITE));
            case GIVE -> protocol.give(p, step.other);
            case REVOKED -> protocol.revoked(p);
            case DELIVER -> deliver(step.other, step.node);
            case ACCESS -> access(p);
        }
        if (budget > 0 && step.action.compareTo(Action.GIVE) <= 0 && step.action != Action.ACCESS) {
            budget--;
        }
        // As in a VM, a node handles its messages to itself before anything else.
        while (!channel(step.node, step.node).isEmpty()) {
            deliver(step.node, step.node);
        }
        check(step.page);
    }

    private void deliver(int from, int to) {
        Packet packet = channel(from, to).remove();
        Copy p = copies[to][packet.page];
        protocols.get(to).receive(p, from, packet.message);
        if (Message.carriesData(packet.message) || Message.kind(packet.message) == Message.ZERO) {
            p.latest =
                    packet.latest || Message.kind(packet.message) == Message.ZERO && isZero(p.page);
        }
    }

    /** The home has kept the zeros, and a write would have made them stale. */
    private boolean isZero(int page) {
        return copies[homes[page]][page].latest;
    }

    /** A read, or a write if the node may write: that makes every other copy stale. */
    private void access(Copy p) {
        p.touch();
        if (p.access != Access.OWNED) {
            return;
        }
        for (Copy[] ofNode : copies) {
            ofNode[p.page].latest = ofNode[p.page] == p;
        }
        for (ArrayDeque<Packet> channel : channels) {
            for (int i = channel.size(); i > 0; i--) {
                Packet packet = channel.remove();
                channel.add(
                        packet.page == p.page ? new Packet(p.page, packet.message, false) : packet);
            }
        }
    }

    private void check(int page) {
        int holders = 0;
        boolean owned = false;
        boolean open = false;
        boolean moving =
                channels.stream().flatMap(ArrayDeque::stream).anyMatch(each -> each.page == page);
        for (int node = 0; node < nodes; node++) {
            Copy p = copies[node][page];
            require(p.access == Access.ABSENT || p.latest, "a node can read a stale copy");
            holders |= p.access == Access.ABSENT ? 0 : 1 << node;
            owned |= p.access == Access.OWNED;
            open |= p.isRequested() || (p.unconfirmed | p.waitingToRead | p.waitingToWrite) != 0;
            moving |= p.order != 0;
        }
        require(
                !owned || Integer.bitCount(holders) == 1,
                "a node can write while another has a copy");
        require(moving || !open, "a request is never answered");
        require(
                moving || holders != 0 && holders == copies[homes[page]][page].holders,
                "the directory is wrong");
    }

    private static void require(boolean holds, String otherwise) {
        if (!holds) {
            throw new IllegalStateException(otherwise);
        }
    }

    /** Returns the whole state, for {@link #load}. */
    byte[] save() {
        ByteBuffer out = ByteBuffer.allocate(1024).put((byte) budget);
        for (Copy[] ofNode : copies) {
            for (Copy p : ofNode) {
                out.put(code(p.access)).put(code(p.requested));
                out.put(
                        (byte)
                                ((p.untouched ? 1 : 0)
                                        | (p.unreadPush ? 2 : 0)
                                        | (p.latest ? 4 : 0)));
                put(out, p.order);
                put(out, p.grant);
                for (int field :
                        new int[] {
                            p.undropped,
                            p.idleReaders,
                            p.holders,
                            p.readers,
                            p.waitingToRead,
                            p.waitingToWrite,
                            p.unconfirmed,
                            p.lastRequester
                        }) {
                    out.put((byte) field);
                }
            }
        }
        for (ArrayDeque<Packet> channel : channels) {
            out.put((byte) channel.size());
            for (Packet packet : channel) {
                put(out.put((byte) (packet.page << 1 | (packet.latest ? 1 : 0))), packet.message);
            }
        }
        return Arrays.copyOf(out.array(), out.position());
    }

    private static byte code(Access access) {
        return (byte) List.of(Access.values()).indexOf(access);
    }

    /** Sets of up to seven nodes fit a byte. */
    private static void put(ByteBuffer out, long message) {
        out.putInt((int) message).put((byte) (message >>> 32));
    }

    private static long message(ByteBuffer in) {
        return Integer.toUnsignedLong(in.getInt()) | (long) in.get() << 32;
    }

    void load(byte[] state) {
        ByteBuffer in = ByteBuffer.wrap(state);
        budget = in.get();
        for (Copy[] ofNode : copies) {
            for (Copy p : ofNode) {
                p.access = Access.values()[in.get()];
                p.requested = Access.values()[in.get()];
                int flags = in.get();
                p.untouched = (flags & 1) != 0;
                p.unreadPush = (flags & 2) != 0;
                p.latest = (flags & 4) != 0;
                p.order = message(in);
                p.grant = message(in);
                p.undropped = in.get();
                p.idleReaders = in.get();
                p.holders = in.get();
                p.readers = in.get();
                p.waitingToRead = in.get();
                p.waitingToWrite = in.get();
                p.unconfirmed = in.get();
                p.lastRequester = in.get();
            }
        }
        for (ArrayDeque<Packet> channel : channels) {
            channel.clear();
            for (int i = in.get(); i > 0; i--) {
                int first = in.get();
                channel.add(new Packet(first >> 1, message(in), (first & 1) != 0));
            }
        }
    }

    /** Describes a step before it is taken. */
    String describe(Step step) {
        String what =
                switch (step.action) {
                    case DELIVER ->
                            "receives %s from node %d"
                                    .formatted(
                                            Message.kind(
                                                    channel(step.other, step.node)
                                                            .element()
                                                            .message),
                                            step.other);
                    case GIVE -> "GIVE to node " + step.other;
                    default -> step.action.toString();
                };
        return "page %d, node %d: %s".formatted(step.page, step.node, what);
    }
}
