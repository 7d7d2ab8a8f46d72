package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.docker.StreamPeer.State;
import io.queztl.limits.Evidence;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import org.awaitility.core.ThrowingRunnable;

/**
 * Random steps on streams between {@link StreamPeer}s, and the rules that Linux keeps for them:
 * each confirmed byte arrives, a stream whose receiver reads makes progress, an orderly end comes
 * only after all data, and a program that ends without unread data loses nothing that it has
 * written.
 */
final class RandomTraffic {
    /** With {@link #BULK} each, they fit what a relay takes from a peer that ends. */
    private static final int MOST_STREAMS = 12;

    /** More than a socket buffers. */
    private static final int BULK = 5 << 20;

    private static final int STALLED = 0, SLOW = 16 << 10, FAST = -1;

    /**
     * A way from a client to a server.
     *
     * @param target "HOST PORT", or the path of a Unix socket, as the client names it
     * @param listener the port or path, as the server does
     * @param udp whether datagrams take it too
     * @param direct whether both ends are guests' kernels with nothing between them, so that only
     *     the receiving program can make room for the last data of the other
     */
    record Route(
            StreamPeer client,
            String target,
            StreamPeer server,
            String listener,
            boolean udp,
            boolean direct) {
        @Override
        public String toString() {
            return "%s to %s at %s".formatted(client.name, server.name, target);
        }
    }

    /** One end of a stream, and what its program was asked to do. */
    private static final class Side {
        final StreamPeer peer;
        long wanted;
        boolean ends;
        int pace = FAST;

        Side(StreamPeer peer) {
            this.peer = peer;
        }
    }

    private record Stream(int id, Route route, Side client, Side server) {
        Side other(Side side) {
            return side == client ? server : client;
        }

        State state(Side side) throws IOException {
            return side.peer.state(id);
        }

        List<Side> sides() {
            return List.of(client, server);
        }

        @Override
        public String toString() {
            return "stream %d from %s".formatted(id, route);
        }
    }

    /**
     * A socket that is about to be closed.
     *
     * @param whole whether all that it has written must arrive, and then an orderly end
     */
    private record Closing(Stream stream, Side side, State last, boolean whole) {}

    private final Random random;
    private final List<Route> routes;
    private final List<Stream> streams = new ArrayList<>();
    private int nextId;

    RandomTraffic(Random random, List<Route> routes) {
        this.random = random;
        this.routes = new ArrayList<>(routes);
    }

    private <T> T any(List<T> all) {
        return all.get(random.nextInt(all.size()));
    }

    /** Opens a stream on each route that has none, and takes so many steps. */
    void run(int steps) throws IOException {
        for (Route route : routes) {
            if (streams.stream().noneMatch(each -> each.route == route)) {
                open(route);
            }
        }
        for (int i = 0; i < steps && !routes.isEmpty(); i++) {
            step();
        }
    }

    private void step() throws IOException {
        int choice = random.nextInt(100);
        if (streams.isEmpty() || choice < 15) {
            if (streams.size() < MOST_STREAMS) {
                open(any(routes));
            }
            return;
        }
        Stream stream = any(streams);
        Side side = any(stream.sides());
        if (choice < 45) {
            write(stream, side);
        } else if (choice < 60) {
            pace(stream, side, any(List.of(STALLED, SLOW, FAST)));
        } else if (choice < 68) {
            side.ends = true;
            side.peer.tell("end %d", stream.id);
        } else if (choice < 82) {
            boolean reset = random.nextBoolean();
            Closing closing = prepare(stream, side, !reset);
            side.peer.tell("%s %d", reset ? "reset" : "close", stream.id);
            expectEnd(closing);
        } else if (choice < 90) {
            ping(any(routes));
        } else {
            for (Side each : stream.sides()) {
                settle(stream, each);
            }
        }
    }

    private Stream connect(Route route) throws IOException {
        int id = nextId++;
        // A shared port appears a moment after its server listens.
        until("a connection from " + route, () -> connects(route, id));
        until("a client from " + route, () -> accepts(route, id));
        return new Stream(id, route, new Side(route.client), new Side(route.server));
    }

    private static boolean connects(Route route, int id) throws IOException {
        return route.client.ask("connect %d %s", id, route.target).equals("0");
    }

    private static boolean accepts(Route route, int id) throws IOException {
        return route.server.ask("accept %d %s", id, route.listener).equals("0");
    }

    private void open(Route route) throws IOException {
        Stream stream = connect(route);
        Evidence.note(stream.toString());
        streams.add(stream);
        if (random.nextBoolean()) {
            Side side = any(stream.sides());
            pace(stream, stream.other(side), STALLED);
            write(stream, side);
        }
    }

    private void write(Stream stream, Side side) throws IOException {
        long room = BULK - side.wanted + stream.state(stream.other(side)).arrived();
        long bytes = Math.min(room, 1 + random.nextInt(any(List.of(100, 600_000, BULK))));
        if (!side.ends) {
            side.wanted += bytes;
            side.peer.tell("write %d %d", stream.id, bytes);
        }
    }

    private static void pace(Stream stream, Side side, int pace) throws IOException {
        side.pace = pace;
        side.peer.tell("pace %d %d", stream.id, pace);
    }

    private void ping(Route route) {
        int bytes = random.nextInt(any(List.of(1, 1400, 9000)));
        if (route.udp) {
            until(
                    "a datagram of %d bytes from %s".formatted(bytes, route),
                    () -> route.client.ask("ping %s %d", route.target, bytes).equals("1"));
        }
    }

    /** Waits until a side that reads has all that the other wants to send. */
    private static void settle(Stream stream, Side reader) {
        Side writer = stream.other(reader);
        if (reader.pace == STALLED) {
            return;
        }
        until(
                "%d bytes at %s in %s".formatted(writer.wanted, reader.peer.name, stream),
                () -> {
                    State state = stream.state(reader);
                    boolean all = state.arrived() == writer.wanted;
                    assertThat(state.reset() || state.ended() && !(all && writer.ends))
                            .as("an end that no side has caused: %s, %s", stream, state)
                            .isFalse();
                    return all && state.ended() == writer.ends;
                });
    }

    /** Lets a side write until its socket is full, or it has no more. */
    private static void fill(Stream stream, Side side) throws IOException, InterruptedException {
        long before = -1;
        for (long now; (now = stream.state(side).written()) > before && now < side.wanted; ) {
            before = now;
            Thread.sleep(20);
        }
    }

    /** Stops a side's writes; it may first read all, without which Linux resets the stream. */
    private Closing prepare(Stream stream, Side side, boolean orderly) throws IOException {
        boolean whole = orderly && random.nextInt(4) > 0;
        if (whole) {
            pace(stream, side, FAST);
            settle(stream, side);
        }
        side.peer.tell("halt %d", stream.id);
        streams.remove(stream);
        return new Closing(stream, side, stream.state(side), whole);
    }

    private void expectEnd(Closing closing) throws IOException {
        Stream stream = closing.stream;
        Side reader = stream.other(closing.side);
        pace(stream, reader, FAST);
        until("the end of " + closing, () -> stream.state(reader).ended());
        State state = stream.state(reader);
        String what = "%s at %s after %s".formatted(state, reader.peer.name, closing);
        assertThat(state.arrived()).as(what).isGreaterThanOrEqualTo(closing.last.confirmed());
        assertThat(closing.whole && state.reset()).as(what).isFalse();
        // A Unix socket has no reset.
        if (closing.whole || !state.reset() && !stream.route.target.startsWith("/")) {
            assertThat(state.arrived()).as(what).isEqualTo(closing.last.written());
        }
        reader.peer.tell("close %d", stream.id);
    }

    /**
     * Ends a peer in the midst of its traffic. The others read late, after its end if they can.
     *
     * @param ending returns when it has ended
     * @param lateness the longest time for which a receiver on a direct route stays stalled
     */
    void end(StreamPeer peer, ThrowingRunnable ending, Duration lateness) throws Exception {
        routes.removeIf(route -> route.client == peer || route.server == peer);
        List<Closing> all = new ArrayList<>();
        for (Stream stream : List.copyOf(streams)) {
            for (Side side : stream.sides()) {
                if (side.peer == peer) {
                    pace(stream, stream.other(side), any(List.of(STALLED, STALLED, SLOW)));
                    write(stream, side);
                    fill(stream, side);
                    all.add(prepare(stream, side, true));
                }
            }
        }
        FutureTask<Boolean> ended =
                new FutureTask<>(() -> {
                    try {
                        ending.run();
                        return true;
                    } catch (Throwable e) {
                        throw new AssertionError(e);
                    }
                });
        Thread.ofPlatform().daemon().start(ended);
        for (Closing each : all) {
            if (each.stream.route.direct) {
                Thread.sleep(random.nextLong(1 + lateness.toMillis() / all.size()));
                pace(each.stream, each.stream.other(each.side), SLOW);
            }
        }
        ended.get();
        for (Closing each : all) {
            expectEnd(each);
        }
    }

    /** Opens many streams on a route. Each makes progress while all before it are stalled. */
    void crowd(Route route, int count, int bytes) throws IOException {
        List<Stream> crowd = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            Stream stream = connect(route);
            crowd.add(stream);
            Side writer = any(stream.sides());
            writer.wanted = bytes;
            stream.other(writer).peer.ask("pace %d %d", stream.id, STALLED);
            writer.peer.ask("write %d %d", stream.id, bytes);
        }
        for (Stream stream : crowd.reversed()) {
            for (Side side : stream.sides()) {
                side.peer.ask("pace %d %d", stream.id, FAST);
                settle(stream, side);
            }
            for (Side side : stream.sides()) {
                side.peer.ask("close %d", stream.id);
            }
        }
        nextId -= count;
    }

    private static void until(String what, Callable<Boolean> condition) {
        await(what)
                .pollInSameThread()
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(5))
                .until(condition);
    }
}
