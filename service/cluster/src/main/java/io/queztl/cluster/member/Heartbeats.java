package io.queztl.cluster.member;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.Backoff;
import io.queztl.cluster.peer.Peers;
import io.queztl.cluster.raft.Liveness;
import io.queztl.cluster.raft.RaftReport;
import io.queztl.cluster.replica.Ledger;
import io.queztl.cluster.replica.Replica;
import io.queztl.cluster.state.Member;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Asks each other member for its heartbeat once a second, and so also learns that this node has
 * been removed. A member is silent from a failed call until one succeeds. Thread-safe.
 */
final class Heartbeats implements Liveness, Heartbeat.HeartbeatService, AutoCloseable {
    private static final Duration INTERVAL = Duration.ofSeconds(1);
    private static final Duration POLL = Duration.ofMillis(5);

    /** How many timeouts a member may take to start, after its first answer. */
    private static final int SETTLING = 4;

    private final String self;
    private final String fingerprint;
    private final Replica replica;
    private final Peers peers;
    private final Duration timeout;
    private final Supplier<Heartbeat> own;
    private final Map<String, Watch> watches = new ConcurrentHashMap<>();
    private volatile boolean removed;

    /**
     * @param own returns this member's heartbeat
     */
    Heartbeats(
            Member self, Replica replica, Peers peers, Duration timeout, Supplier<Heartbeat> own) {
        this.self = self.name();
        this.fingerprint = self.fingerprint();
        this.replica = replica;
        this.peers = peers;
        this.timeout = timeout;
        this.own = own;
    }

    /**
     * The outcome of a call. Times are those of {@link System#nanoTime}.
     *
     * @param beat null if it failed
     * @param failingSince when the first of the failed calls in a row began
     */
    private record Outcome(long begun, @Nullable Heartbeat beat, long failingSince) {}

    /** Calls one member, on a thread of its own. */
    private final class Watch {
        private final Member member;
        private final Semaphore hurry = new Semaphore(0);
        private final Thread thread =
                Thread.ofVirtual().name("queztl-heartbeat").unstarted(this::run);
        private volatile @Nullable Outcome last;
        private volatile @Nullable Long firstHeard;
        private volatile @Nullable Long logged;

        Watch(Member member) {
            this.member = member;
        }

        private void run() {
            try {
                while (true) {
                    long begun = System.nanoTime();
                    Heartbeat beat = call();
                    long since =
                            last instanceof Outcome before && before.beat() == null
                                    ? before.failingSince()
                                    : begun;
                    if (beat != null) {
                        if (firstHeard == null) {
                            firstHeard = System.nanoTime();
                        }
                        if (beat.raft().logged() instanceof Long now) {
                            logged = Math.max(now, Objects.requireNonNullElse(logged, now));
                        }
                    }
                    last = new Outcome(begun, beat, since);
                    if (hurry.tryAcquire(INTERVAL.toMillis(), TimeUnit.MILLISECONDS)) {
                        hurry.drainPermits();
                    }
                }
            } catch (InterruptedException e) {
                // The member is gone, or the daemon is stopping.
            }
        }

        private @Nullable Heartbeat call() throws InterruptedException {
            try {
                return peers.service(member.name(), Heartbeat.HeartbeatService.class, timeout)
                        .beat(self);
            } catch (CommandException e) {
                if (e.code() == ErrorCode.CONFLICT) {
                    askWhetherRemoved();
                }
                return null;
            }
        }

        /** A member that rejects this node's key may only be behind, and not know of it yet. */
        private void askWhetherRemoved() {
            try {
                if (peers.service(member.name(), Admission.class, timeout)
                        .isRemoved(fingerprint, replica.ledger().position())) {
                    removed = true;
                }
            } catch (CommandException e) {
                // The next heartbeat asks again.
            }
        }
    }

    /** Starts and stops calling members as the state changes; returns false once this is none. */
    boolean step() throws InterruptedException {
        Ledger ledger = replica.ledger();
        Map<String, Member> members = ledger.state().members();
        if (!RunningMember.hasKey(ledger.state(), fingerprint)) {
            removed = true;
        }
        follow(members);
        replica.await(next -> !next.state().members().equals(members), INTERVAL.dividedBy(4));
        return !removed;
    }

    private synchronized void follow(Map<String, Member> members) {
        for (Watch watch : watches.values()) {
            if (!(members.get(watch.member.name()) instanceof Member now)
                    || !now.fingerprint().equals(watch.member.fingerprint())) {
                watches.remove(watch.member.name());
                watch.thread.interrupt();
            }
        }
        for (Member member : members.values()) {
            if (!member.name().equals(self) && !watches.containsKey(member.name())) {
                Watch watch = new Watch(member);
                watches.put(member.name(), watch);
                watch.thread.start();
            }
        }
    }

    /** Returns whether this node is no longer a member. */
    boolean isRemoved() {
        return removed;
    }

    @Override
    public Heartbeat beat(String caller) {
        if (last(caller) == null) {
            hurry(caller);
        }
        Heartbeat beat = own.get();
        return new Heartbeat(
                beat.health(),
                beat.raft(),
                watches.keySet().stream().filter(node -> last(node) != null).toList(),
                watches.get(caller) instanceof Watch watch ? watch.logged : null);
    }

    /**
     * Returns the members that have not answered since the daemon started. One that has just begun
     * to still counts, since it needs a moment more to ask for its lease.
     */
    List<String> unheard() {
        return replica.ledger().state().members().keySet().stream()
                .filter(node ->
                        !node.equals(self)
                                && !(watches.get(node) instanceof Watch watch
                                        && watch.firstHeard instanceof Long first
                                        && System.nanoTime() - first
                                                > SETTLING * timeout.toNanos()))
                .toList();
    }

    @Override
    public long witnessed() {
        return watches.keySet().stream()
                .mapToLong(node ->
                        last(node) instanceof Heartbeat beat
                                        && beat.witnessed() instanceof Long seen
                                ? seen
                                : 0)
                .max()
                .orElse(0);
    }

    @Override
    public @Nullable String detour(String node) {
        return silence(node).isZero()
                ? null
                : watches.keySet().stream()
                        .filter(other ->
                                last(other) instanceof Heartbeat beat
                                        && beat.hears().contains(node))
                        .findAny()
                        .orElse(null);
    }

    /** Returns a member's last heartbeat, or null if it is silent. */
    @Nullable Heartbeat last(String node) {
        if (node.equals(self)) {
            return own.get();
        }
        return outcome(node) instanceof Outcome outcome ? outcome.beat() : null;
    }

    private @Nullable Outcome outcome(String node) {
        return watches.get(node) instanceof Watch watch ? watch.last : null;
    }

    @Override
    public @Nullable RaftReport report(String node) {
        return last(node) instanceof Heartbeat beat ? beat.raft() : null;
    }

    @Override
    public Duration silence(String node) {
        return outcome(node) instanceof Outcome outcome && outcome.beat() == null
                ? Duration.ofNanos(System.nanoTime() - outcome.failingSince())
                : Duration.ZERO;
    }

    @Override
    public void hurry(String node) {
        if (watches.get(node) instanceof Watch watch) {
            watch.hurry.release();
        }
    }

    /** Calls all members now, and waits for the outcomes, but no longer than a limit. */
    void refresh(Duration limit) throws InterruptedException {
        long begun = System.nanoTime();
        List<String> others =
                replica.ledger().state().members().keySet().stream()
                        .filter(name -> !name.equals(self))
                        .toList();
        others.forEach(this::hurry);
        for (String name : others) {
            Backoff backoff = new Backoff(POLL.toMillis());
            while (!(outcome(name) instanceof Outcome outcome && outcome.begun() - begun >= 0)
                    && System.nanoTime() - begun < limit.toNanos()) {
                backoff.sleep();
            }
        }
    }

    @Override
    public synchronized void close() {
        follow(Map.of());
    }
}
