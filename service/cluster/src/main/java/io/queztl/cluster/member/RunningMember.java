package io.queztl.cluster.member;

import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.rpc.RpcServer;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.NodeLog;
import io.queztl.base.process.ServiceLoop;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.cluster.peer.PeerListener;
import io.queztl.cluster.peer.TlsPeers;
import io.queztl.cluster.raft.AddressBook;
import io.queztl.cluster.raft.RaftNode;
import io.queztl.cluster.raft.RaftReport;
import io.queztl.cluster.raft.RaftStore;
import io.queztl.cluster.raft.Replication;
import io.queztl.cluster.replica.LedgerFile;
import io.queztl.cluster.replica.LedgerFormat;
import io.queztl.cluster.replica.Replica;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.Seat;
import io.queztl.linux.ThreadClock;
import io.queztl.node.LocalNode;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** All that runs in a daemon while its node is a member: store, heartbeats, port and parts. */
final class RunningMember implements AutoCloseable {
    private static final int PEER_MILLIS = 10_000;
    private static final int HEARTBEAT_MILLIS = 3000;
    private static final int REFRESH_MILLIS = 1000;
    private static final int LEADER_MILLIS = 3000;
    private static final Duration RECONCILE = Duration.ofSeconds(1);
    private static final Duration STOP = Duration.ofSeconds(10);

    private final Identity identity;
    private final Replica replica;
    private final TlsPeers peers;
    private final Capacity capacity;
    private final DiskProbe disk;
    private final Heartbeats heartbeats;
    private final RaftNode node;
    private final RaftStore store;
    private final Cluster cluster;
    private final List<Thread> threads = new ArrayList<>();
    private List<ClusterPart> parts = List.of();
    private @Nullable PeerListener listener;
    private volatile boolean closed;

    /** Reads the node's files, and starts nothing yet. */
    RunningMember(
            LocalNode local, MemberFile file, LedgerFormat format, double timeScale, NodeLog log)
            throws IOException {
        Home home = local.home();
        Path folder = MemberFile.folder(home);
        LedgerFile stored = new LedgerFile(folder, format);
        identity = NodeSetup.key(file.key(), folder.resolve("member.json"));
        replica = new Replica(format, stored.read());
        AddressBook addresses = AddressBook.read(folder, file.name(), file.address());
        peers =
                new TlsPeers(
                        home,
                        identity,
                        name -> addresses.locate(replica.ledger().state().member(name)),
                        Duration.ofMillis(Math.round(PEER_MILLIS * timeScale)));
        VmShares shares = new VmShares();
        capacity = new Capacity(local, shares);
        disk = new DiskProbe(home, log);
        heartbeats =
                new Heartbeats(
                        new Member(file.name(), file.address(), identity.fingerprint(), false),
                        replica,
                        peers,
                        Duration.ofMillis(Math.round(HEARTBEAT_MILLIS * timeScale)),
                        this::heartbeat);
        node =
                new RaftNode(
                        file.cluster(),
                        file.name(),
                        file.address(),
                        addresses,
                        folder,
                        new MutualTls(identity, this::trusts),
                        replica,
                        stored,
                        peers,
                        heartbeats,
                        timeScale,
                        log);
        store = new RaftStore(node);
        RpcServer server = new RpcServer(home);
        server.add(Replication.class, store.service());
        server.add(Heartbeat.HeartbeatService.class, heartbeats);
        server.addOpen(Admission.class, new AdmissionService(node, store));
        cluster =
                new Cluster(
                        file.name(),
                        local,
                        store,
                        new SupportedPeers(home, peers, this::health),
                        server,
                        this::health,
                        timeScale,
                        log,
                        shares);
    }

    /** Returns whether a member has the key with a fingerprint. */
    static boolean hasKey(ClusterState state, String fingerprint) {
        for (Member member : state.members().values()) {
            if (member.fingerprint().equals(fingerprint)) {
                return true;
            }
        }
        return false;
    }

    private boolean trusts(String fingerprint) {
        return hasKey(replica.ledger().state(), fingerprint);
    }

    private Heartbeat heartbeat() {
        return new Heartbeat(
                capacity.health().with(disk.problem(), heartbeats.unheard()),
                store.report(),
                List.of(),
                null);
    }

    private @Nullable NodeHealth health(String name) {
        return heartbeats.last(name) instanceof Heartbeat beat ? beat.health() : null;
    }

    /**
     * Starts everything, without waiting for a quorum. The caller closes this after a failure too.
     *
     * @param onRemoved is called, on a thread of its own, when the node has been removed
     */
    synchronized void start(Function<Cluster, List<ClusterPart>> factory, Runnable onRemoved)
            throws IOException {
        parts = factory.apply(cluster);
        try {
            listener =
                    PeerListener.open(
                            node.address().rpc(),
                            identity,
                            this::trusts,
                            cluster.peerServer(),
                            this::serve);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot listen on this node's cluster address %s: %s; free it, or choose another with 'queztl cluster address'."
                            .formatted(node.address(), e.getMessage()),
                    e);
        }
        store.start();
        loop("queztl-capacity", "measuring this node", capacity::step);
        loop("queztl-disk-probe", "probing the data disk", disk::step);
        loop(
                "queztl-heartbeats",
                "watching the members",
                () -> {
                    if (heartbeats.step()) {
                        return true;
                    }
                    Thread.ofPlatform().daemon().name("queztl-removed").start(onRemoved);
                    return false;
                });
        for (ClusterPart part : parts) {
            String name = part.getClass().getSimpleName();
            PassBudget budget = new PassBudget(RECONCILE, System.nanoTime());
            loop("queztl-" + name, "the cluster's " + name, () -> reconcile(part, budget));
        }
    }

    private boolean serve(TlsConnection connection, Runnable admitted) throws IOException {
        for (ClusterPart part : parts) {
            if (part.serve(connection, admitted)) {
                return true;
            }
        }
        return false;
    }

    private boolean reconcile(ClusterPart part, PassBudget budget)
            throws IOException, InterruptedException {
        ClusterState state = store.current();
        long cpu = ThreadClock.nanos();
        try {
            part.reconcile(state);
        } catch (CommandException e) {
            // A silent node or a missing quorum shows in the status, and is no failure of the part.
            if (e.code() != ErrorCode.UNAVAILABLE) {
                throw e;
            }
        }
        Duration delay = budget.charge(ThreadClock.nanos() - cpu, System.nanoTime());
        Thread.sleep(delay);
        store.await(state.index(), RECONCILE.minus(delay));
        return true;
    }

    private void loop(String name, String what, ServiceLoop.Step step) {
        threads.add(
                Thread.ofPlatform()
                        .daemon()
                        .name(name)
                        .start(() ->
                                ServiceLoop.run(what, node.log(), () -> !closed && step.run())));
    }

    RaftNode node() {
        return node;
    }

    /** Returns the latest state or, without a quorum, the last known one. */
    ClusterState freshState() throws InterruptedException {
        store.confirmLeader(node.scaled(LEADER_MILLIS));
        return store.current();
    }

    /** See {@link ClusterPart#checkLeave}. */
    void checkLeave(String member) throws InterruptedException {
        try {
            for (ClusterPart part : parts) {
                part.checkLeave(member);
            }
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot list the data of node '%s': %s.".formatted(member, e.getMessage()),
                    e);
        }
    }

    RaftStore store() {
        return store;
    }

    String fingerprint() {
        return identity.fingerprint();
    }

    boolean isRemoved() {
        return heartbeats.isRemoved();
    }

    /** Returns the other members that answer now, sorted. */
    List<String> reachable() throws InterruptedException {
        heartbeats.refresh(node.scaled(REFRESH_MILLIS));
        return store.current().members().keySet().stream()
                .filter(name -> !name.equals(node.name()) && heartbeats.last(name) != null)
                .sorted()
                .toList();
    }

    /**
     * Waits until the state passes a test or this node is removed; returns false after the limit.
     */
    boolean await(Predicate<ClusterState> test, Duration limit) throws InterruptedException {
        long end = System.nanoTime() + limit.toNanos();
        while (true) {
            ClusterState state = store.current();
            if (test.test(state) || isRemoved()) {
                return true;
            }
            if (end - System.nanoTime() < 0) {
                return false;
            }
            store.await(state.index(), RECONCILE.dividedBy(10));
        }
    }

    /**
     * Returns whether there are as many voters as the members that answer allow. A brief silence
     * does not count: a member refuses a newcomer's calls until it has learned of it.
     */
    boolean isSettled(ClusterState state) {
        List<String> voters = state.roster().seated(Seat.Phase.VOTING);
        Duration brief = node.scaled(HEARTBEAT_MILLIS);
        long candidates =
                state.members().keySet().stream()
                        .filter(name ->
                                voters.contains(name)
                                        || heartbeats.silence(name).compareTo(brief) < 0)
                        .count();
        return voters.size() == state.roster().seats().size()
                && voters.size() == RaftStore.votersAmong((int) candidates);
    }

    /** Asks all members, and the leader if a majority of the voters answers. */
    ClusterStatus status() throws InterruptedException {
        heartbeats.refresh(node.scaled(REFRESH_MILLIS));
        List<String> voters = store.current().roster().seated(Seat.Phase.VOTING);
        long answering = voters.stream().filter(name -> heartbeats.silence(name).isZero()).count();
        String leader =
                answering > voters.size() / 2
                        ? store.confirmLeader(node.scaled(LEADER_MILLIS))
                        : null;
        ClusterState state = store.current();
        List<NodeInfo> nodes =
                state.members().values().stream()
                        .sorted(Comparator.comparing(Member::name))
                        .map(member -> info(member, role(state, member.name(), leader)))
                        .toList();
        return new ClusterStatus(node.cluster(), node.name(), leader, leader != null, nodes);
    }

    /** A voter whose daemon has just started cannot vote until its Raft server runs. */
    private String role(ClusterState state, String name, @Nullable String leader) {
        if (name.equals(leader)) {
            return "leader";
        }
        return state.roster().seats().get(name) instanceof Seat seat
                        && seat.phase() != Seat.Phase.JOINING
                        && !(heartbeats.report(name) instanceof RaftReport report
                                && report.seat() == 0)
                ? "voter"
                : "listener";
    }

    private NodeInfo info(Member member, String role) {
        NodeHealth health = health(member.name());
        NodeHealth sizes = health == null ? new NodeHealth("", 0, 0, 0, 0, 0) : health;
        return new NodeInfo(
                member.name(),
                node.addresses().locate(member).address().toString(),
                role,
                health != null,
                member.drained(),
                health == null ? null : health.version(),
                sizes.cpus(),
                sizes.usedCpus(),
                sizes.memoryBytes(),
                sizes.freeMemoryBytes(),
                sizes.vms(),
                store.current().settings().labels(member.name()),
                sizes.problem());
    }

    @Override
    public synchronized void close() throws IOException {
        closed = true;
        threads.forEach(Thread::interrupt);
        try (PeerListener _ = listener;
                peers;
                store;
                heartbeats) {
            try {
                for (Thread thread : threads) {
                    thread.join(STOP);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            parts.reversed().forEach(ClusterPart::close);
        }
    }
}
