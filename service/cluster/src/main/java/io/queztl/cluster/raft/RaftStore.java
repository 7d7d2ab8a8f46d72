package io.queztl.cluster.raft;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.ServiceLoop;
import io.queztl.cluster.replica.Entry;
import io.queztl.cluster.replica.Ledger;
import io.queztl.cluster.replica.Replica;
import io.queztl.cluster.replica.Update;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.ClusterStore;
import io.queztl.cluster.state.Leadership;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.Seat;
import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** The replicated state, on a voter or a listener. Thread-safe. */
public final class RaftStore implements ClusterStore, AutoCloseable {
    /** How long a call waits for a leader while most voters answer. */
    private static final int QUORUM_MILLIS = 15_000;

    static final int SILENCE_MILLIS = 3000;
    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final Duration RETRY = Duration.ofMillis(200);

    /** A save takes time in proportion to the VMs, so the pause after it grows with them. */
    private static final int VMS_PER_SECOND = 100;

    private static final int LONGEST_SAVE_SECONDS = 10;

    private final RaftNode node;
    private final Replica replica;
    private final VoterDuty duty;
    private final Replication service;
    private final List<Thread> threads = new ArrayList<>();
    private final AtomicReference<Election> election = new AtomicReference<>(new Election(0, 0));
    private volatile @Nullable String lastLeader;
    private volatile boolean closed;

    /** When this member first noticed that it leads in a term. */
    private record Election(long term, long nanos) {}

    /** Creates the store of a member. It answers from its stored ledger until it is started. */
    public RaftStore(RaftNode node) {
        this.node = node;
        replica = node.replica();
        duty = new VoterDuty(node);
        service = new ReplicationService(node, duty);
    }

    /** Returns how many of a number of members vote. */
    public static int votersAmong(int members) {
        return VoterPlan.votersAmong(members);
    }

    /** Returns what the other members call. */
    public Replication service() {
        return service;
    }

    /** Returns this member's part of a heartbeat. */
    public RaftReport report() {
        return duty.report();
    }

    /** Starts the store's threads, and returns at once. */
    public synchronized void start() {
        start("queztl-raft-voter", "voting", duty::step);
        start("queztl-raft-follow", "following the cluster's changes", this::follow);
        start("queztl-raft-save", "saving the cluster's state", this::save);
        start("queztl-raft-version", "recording this node's version and address", this::recordSelf);
    }

    private void start(String name, String what, ServiceLoop.Step step) {
        threads.add(
                Thread.ofPlatform()
                        .daemon()
                        .name(name)
                        // Ratis swallows some interrupts.
                        .start(() ->
                                ServiceLoop.run(what, node.log(), () -> !closed && step.run())));
    }

    @Override
    public ClusterState current() {
        return replica.ledger().state();
    }

    @Override
    public ClusterState await(long index, Duration timeout) throws InterruptedException {
        return replica.await(ledger -> ledger.state().index() > index, timeout).state();
    }

    @Override
    public @Nullable Leadership leadership() {
        long term = duty.report().leaderTerm();
        if (term == 0) {
            // Terms start again after a recovery.
            election.set(new Election(0, 0));
            return null;
        }
        long now = System.nanoTime();
        Election seen =
                election.updateAndGet(last -> last.term() == term ? last : new Election(term, now));
        return new Leadership(term, Duration.ofNanos(Math.max(now - seen.nanos(), 0)));
    }

    @Override
    public long confirmTerm() throws InterruptedException {
        long term = duty.report().leaderTerm();
        boolean confirmed = service.read(replica.ledger().position()) != null;
        return confirmed && duty.report().leaderTerm() == term ? term : 0;
    }

    @Override
    public ClusterState latest() throws InterruptedException {
        LeaderCall call = readCall();
        if (run(call, node.scaled(QUORUM_MILLIS)) == null) {
            throw call.noQuorum();
        }
        return current();
    }

    /** Brings the state up to date and returns the leader, or null if there is no quorum. */
    public @Nullable String confirmLeader(Duration limit) throws InterruptedException {
        return run(readCall(), limit);
    }

    private LeaderCall readCall() {
        return LeaderCall.read(node, voter -> send(voter, null));
    }

    /** Commits an entry, or reads; through another member if only this one's link is broken. */
    private @Nullable Update send(String voter, @Nullable Entry entry) throws InterruptedException {
        long position = replica.ledger().position();
        if (node.liveness().detour(voter) instanceof String relay) {
            return at(relay).relay(voter, entry, position);
        }
        return entry == null ? at(voter).read(position) : at(voter).commit(entry, position);
    }

    @Override
    public ClusterState commit(Change change) throws InterruptedException {
        return commit(change, change.version());
    }

    /** Commits a change as one of a state version. */
    public ClusterState commit(Change change, int version) throws InterruptedException {
        while (true) {
            Entry entry = replica.format().entry(change, version, replica.ledger().position());
            if (replica.format().write(entry).getBytes(StandardCharsets.UTF_8).length
                    > RatisSettings.MAX_ENTRY_BYTES) {
                throw CommandException.usage(
                        "the change is larger than the cluster's limit of 1 MiB; shorten the VM's description.");
            }
            LeaderCall call = LeaderCall.change(node, voter -> send(voter, entry));
            boolean answered = run(call, node.scaled(QUORUM_MILLIS)) != null;
            Ledger ledger = replica.ledger();
            if (ledger.result(entry.id()) instanceof Ledger.Result result) {
                if (result.code() != null) {
                    throw new CommandException(result.code(), String.valueOf(result.message()));
                }
                return ledger.state();
            }
            if (!answered) {
                throw call.noQuorum();
            }
            // This member was so far behind that the leader cannot tell whether the entry is new.
            if (call.isUncertain()) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "this node was far behind the cluster, and the change may have taken effect; check, and try again.");
            }
        }
    }

    private @Nullable String run(LeaderCall call, Duration limit) throws InterruptedException {
        if (closed) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "this node's daemon is stopping or leaving the cluster.");
        }
        String leader = call.run(expectedLeader(), limit);
        lastLeader = leader;
        return leader;
    }

    private Replication at(String name) {
        return name.equals(node.name())
                ? service
                : node.peers().service(name, Replication.class, node.scaled(SILENCE_MILLIS));
    }

    @Override
    public @Nullable String expectedLeader() {
        if (duty.voter() instanceof Voter voter && voter.leader() instanceof String leader) {
            return leader;
        }
        for (String name : current().roster().seats().keySet()) {
            if (node.liveness().report(name) instanceof RaftReport report
                    && report.leaderTerm() > 0) {
                return name;
            }
        }
        return lastLeader;
    }

    /**
     * Copies entries from another member. A voter needs this only when it is cut off from Raft: it
     * was away while the members changed, or it was removed.
     */
    private boolean follow() throws InterruptedException {
        Ledger ledger = replica.ledger();
        String source = furthestAhead(ledger);
        if (source == null && !votes(ledger)) {
            source = expectedLeader();
            source =
                    source != null && node.liveness().detour(source) instanceof String relay
                            ? relay
                            : source;
        }
        if (source == null || source.equals(node.name())) {
            Thread.sleep(RETRY);
            return true;
        }
        try {
            replica.accept(at(source).follow(ledger.position(), SECOND));
        } catch (CommandException e) {
            if (e.code() == ErrorCode.INTERNAL) {
                throw e;
            }
            Log.debug(RaftStore.class, "following a member", e);
            Thread.sleep(RETRY);
        }
        return true;
    }

    private boolean votes(Ledger ledger) {
        return ledger.state().roster().seats().get(node.name()) instanceof Seat seat
                && seat.phase() == Seat.Phase.VOTING;
    }

    private @Nullable String furthestAhead(Ledger ledger) {
        return ledger.state().members().keySet().stream()
                .filter(name -> position(name) > ledger.position())
                .max(Comparator.comparingLong(this::position))
                .orElse(null);
    }

    private long position(String name) {
        return node.liveness().report(name) instanceof RaftReport report ? report.position() : 0;
    }

    /**
     * Saves a change of the members or voters at once, and others at most once a second: less often
     * if the state is large.
     */
    private boolean save() throws IOException, InterruptedException {
        Ledger saved = replica.ledger();
        node.file().save(saved);
        Duration pause =
                SECOND.multipliedBy(
                        Math.clamp(
                                saved.state().vms().size() / VMS_PER_SECOND,
                                1,
                                LONGEST_SAVE_SECONDS));
        node.addresses().prune(saved.state());
        replica.await(
                next ->
                        !next.state().members().equals(saved.state().members())
                                || !next.state()
                                        .roster()
                                        .seats()
                                        .equals(saved.state().roster().seats()),
                pause);
        return true;
    }

    private boolean recordSelf() throws InterruptedException {
        int supported = replica.format().supported();
        ClusterState state = current();
        Change change = new MemberChange.SetVersion(node.name(), supported);
        if (state.roster().version(node.name()) == supported) {
            change = new MemberChange.SetAddress(node.name(), node.address());
            if (!(state.members().get(node.name()) instanceof Member self)
                    || self.address().equals(node.address())
                    || !state.supports(change.version())) {
                await(state.index(), SECOND.multipliedBy(10));
                Thread.sleep(RETRY);
                return true;
            }
        }
        try {
            commit(change);
        } catch (CommandException e) {
            Thread.sleep(SECOND);
            if (e.code() != ErrorCode.UNAVAILABLE) {
                throw e;
            }
        }
        return true;
    }

    /**
     * Founds a new Raft group with this member as its only voter, from the newest state that a
     * reachable member has. The others adopt it when they next exchange heartbeats with one that
     * has.
     */
    public void recover() throws IOException, InterruptedException {
        // A daemon that has just started may not have read its log yet.
        while (!closed
                && current().roster().seats().containsKey(node.name())
                && duty.voter() == null
                && !duty.report().broken()) {
            Thread.sleep(RETRY);
        }
        if (furthestAhead(replica.ledger()) instanceof String source) {
            replica.accept(at(source).follow(replica.ledger().position(), Duration.ZERO));
        }
        Ledger newest = replica.ledger();
        if (duty.voter() instanceof Voter voter
                && voter.ledgerAtEndOfLog() instanceof Ledger logged
                && logged.position() > newest.position()) {
            newest = logged;
        }
        duty.found(newest);
    }

    /** Stops the threads and the Raft server, and saves the state. */
    @Override
    public synchronized void close() throws IOException {
        closed = true;
        threads.forEach(Thread::interrupt);
        boolean interrupted = Thread.interrupted();
        for (Thread thread : threads) {
            while (thread.isAlive()) {
                try {
                    thread.join();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        }
        try {
            duty.stop();
            node.file().save(replica.ledger());
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
