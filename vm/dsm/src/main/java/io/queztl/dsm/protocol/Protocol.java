package io.queztl.dsm.protocol;

import static io.queztl.dsm.protocol.Message.CONFIRM;
import static io.queztl.dsm.protocol.Message.DATA;

/**
 * The coherence protocol of one node, as transitions of a {@link PageState}. It has no threads,
 * clocks or I/O, so that the model checker runs the same code as a VM.
 *
 * <pre>
 *              READ                              WRITE
 *   requester ─────▶ home             requester ──────▶ home ── INVALIDATE ─▶ other holders
 *     ▲ │     DONE   ▲ │ SHARE         ▲ ▲ │     DONE   ▲ │ HAND_OVER              │
 *     │ └────────────┘ ▼               │ │ └────────────┘ ▼                        │
 *     └─── SHARED ── holder            │ └──── OWNED ── holder                     │
 *                      └─ PUSH ─▶ …    └───────────────── DROPPED ─────────────────┘
 * </pre>
 *
 * <p>The home runs one transaction for a page at a time, and serves waiting nodes in turn. Messages
 * from one node to another arrive in order. So if the home itself sends the page, its later orders
 * cannot overtake it, and the requester sends no DONE.
 *
 * <p>A message that is impossible in the page's state throws {@link IllegalStateException}.
 */
public final class Protocol<P extends PageState> {
    /** What the transitions have their node do. Neither method may call the protocol. */
    public interface Effects<P> {
        /** Sends a message, maybe to this node; see {@link Message#carriesData}. */
        void send(int node, P page, long message);

        /** Reduces the local users' access to a page, and calls {@link #revoked} later. */
        void revoke(P page, Access remaining);
    }

    private final int self;
    private final Effects<P> effects;

    /** Creates the protocol of a node. */
    public Protocol(int self, Effects<P> effects) {
        this.self = self;
        this.effects = effects;
    }

    /** Asks for more access than the node has; it must have no other request for the page. */
    public void request(P p, Access wanted) {
        expect(!p.isRequested() && !p.access.covers(wanted), "a request");
        p.requested = wanted;
        effects.send(p.home, p, (wanted == Access.OWNED ? Message.WRITE : Message.READ).of(0, 0));
    }

    /** Gives an {@link PageState#isUntouched untouched} page to another node, without data. */
    public void give(P p, int node) {
        expect(p.untouched && node != self, "a gift");
        p.untouched = false;
        p.access = Access.ABSENT;
        p.holders = 1 << node;
        effects.send(node, p, Message.ZERO.of(0, 0));
    }

    /** Handles a message. */
    public void receive(P p, int from, long message) {
        Message kind = Message.kind(message);
        switch (kind) {
            case READ, WRITE -> enqueue(p, from, kind == Message.WRITE);
            case DONE -> {
                expect(p.unconfirmed > 0, kind);
                p.readers &= ~Message.nodes(message);
                p.unconfirmed--;
                serveWaiting(p);
            }
            case SHARE, HAND_OVER, INVALIDATE -> {
                expect(from == p.home && p.access != Access.ABSENT && p.order == 0, kind);
                p.order = message;
                Access remaining = kind == Message.SHARE ? Access.SHARED : Access.ABSENT;
                if (p.access == remaining) {
                    revoked(p);
                } else {
                    effects.revoke(p, remaining);
                }
            }
            case SHARED -> {
                expect(p.requested == Access.SHARED && p.access == Access.ABSENT, kind);
                expect(Message.has(message, DATA), kind);
                complete(p, message, 0);
            }
            case OWNED -> {
                expect(p.requested == Access.OWNED && p.grant == 0 && p.order == 0, kind);
                expect(
                        p.access == (Message.has(message, DATA) ? Access.ABSENT : Access.SHARED),
                        kind);
                p.grant = message;
                collect(p, Message.count(message), message);
            }
            case DROPPED -> {
                expect(p.requested == Access.OWNED, kind);
                collect(p, -1, message);
            }
            case PUSH -> {
                expect(p.access == Access.ABSENT && Message.has(message, DATA), kind);
                p.access = Access.SHARED;
                p.unreadPush = true;
                effects.send(p.home, p, Message.DONE.of(0, 0));
            }
            case ZERO -> {
                expect(from == p.home && p.access == Access.ABSENT, kind);
                p.access = Access.OWNED;
            }
            case ANSWERED -> {
                expect(p.isRequested() && p.access.covers(p.requested), kind);
                p.requested = Access.ABSENT;
            }
        }
    }

    // ---- the home

    private void enqueue(P p, int from, boolean write) {
        int bit = 1 << from;
        expect(p.home == self && ((p.waitingToRead | p.waitingToWrite) & bit) == 0, "a request");
        if (p.untouched) {
            give(p, from);
        }
        p.waitingToWrite |= write ? bit : 0;
        p.waitingToRead |= write ? 0 : bit;
        serveWaiting(p);
    }

    private void serveWaiting(P p) {
        while (p.unconfirmed == 0 && (p.waitingToRead | p.waitingToWrite) != 0) {
            int requester = firstAfter(p.waitingToRead | p.waitingToWrite, p.lastRequester);
            int bit = 1 << requester;
            boolean write = (p.waitingToWrite & bit) != 0;
            p.waitingToRead &= ~bit;
            p.waitingToWrite &= ~bit;
            p.lastRequester = requester;
            if (write ? p.holders == bit : (p.holders & bit) != 0) {
                effects.send(requester, p, Message.ANSWERED.of(0, 0));
            } else if (write) {
                serveWrite(p, requester);
            } else {
                serveRead(p, requester);
            }
        }
    }

    /** Returns the first node of a set, counting round from the one after {@code node}. */
    private static int firstAfter(int nodes, int node) {
        return Integer.numberOfTrailingZeros(Integer.rotateRight(nodes, node + 1)) + node + 1
                & Integer.SIZE - 1;
    }

    /** Chooses the holder that answers a requester: the home if it can, which saves a message. */
    private int source(P p, int requester) {
        int others = p.holders & ~(1 << requester);
        return (others & 1 << self) != 0 ? self : firstAfter(others, requester);
    }

    private void serveRead(P p, int requester) {
        int source = source(p, requester);
        int informed = p.holders | 1 << requester;
        int pushes = Integer.bitCount(p.holders) == 1 ? p.readers & ~informed : 0;
        p.holders = informed | pushes;
        p.unconfirmed = 1 + Integer.bitCount(pushes);
        effects.send(
                source, p, Message.SHARE.of(requester, 0, source == self ? 0 : CONFIRM, pushes));
    }

    private void serveWrite(P p, int requester) {
        int source = source(p, requester);
        int rest = p.holders & ~(1 << requester | 1 << source);
        int flags =
                ((p.holders & 1 << requester) == 0 ? DATA : 0)
                        | (source == self && rest == 0 ? 0 : CONFIRM);
        if (Integer.bitCount(p.holders) > 1) {
            p.readers = p.holders;
        }
        p.holders = 1 << requester;
        p.unconfirmed = 1;
        effects.send(source, p, Message.HAND_OVER.of(requester, Integer.bitCount(rest), flags, 0));
        sendToAll(rest, p, Message.INVALIDATE.of(requester, 0, 0, 0));
    }

    private void sendToAll(int nodes, P p, long message) {
        for (int left = nodes; left != 0; left &= left - 1) {
            effects.send(Integer.numberOfTrailingZeros(left), p, message);
        }
    }

    // ---- a holder

    /** Carries out the home's order, now that the local users have given the page up. */
    public void revoked(P p) {
        long order = p.order;
        p.order = 0;
        Message kind = Message.kind(order);
        int requester = Message.requester(order);
        int confirm = Message.has(order, CONFIRM) ? CONFIRM : 0;
        int idle = 0;
        if (kind == Message.SHARE) {
            p.access = Access.SHARED;
            effects.send(requester, p, Message.SHARED.of(DATA | confirm, 0));
            sendToAll(Message.nodes(order), p, Message.PUSH.of(DATA, 0));
        } else {
            idle = p.unreadPush ? 1 << self : 0;
            p.unreadPush = false;
            p.access = Access.ABSENT;
            int flags = confirm | (Message.has(order, DATA) ? DATA : 0);
            effects.send(
                    requester,
                    p,
                    kind == Message.INVALIDATE
                            ? Message.DROPPED.of(0, idle)
                            : Message.OWNED.of(0, Message.count(order), flags, idle));
        }
        if (kind != Message.INVALIDATE && confirm == 0) {
            effects.send(p.home, p, Message.DONE.of(0, idle));
        }
    }

    // ---- the requester

    private void collect(P p, int undropped, long message) {
        p.undropped += undropped;
        p.idleReaders |= Message.nodes(message);
        if (p.grant != 0 && p.undropped == 0) {
            complete(p, p.grant, p.idleReaders);
        }
    }

    private void complete(P p, long answer, int idleReaders) {
        p.access = p.requested;
        p.requested = Access.ABSENT;
        p.unreadPush = false;
        p.grant = 0;
        p.idleReaders = 0;
        if (Message.has(answer, CONFIRM)) {
            effects.send(p.home, p, Message.DONE.of(0, idleReaders));
        }
    }

    private static void expect(boolean possible, Object what) {
        if (!possible) {
            throw new IllegalStateException(what + " does not fit the state of its page");
        }
    }
}
