package io.queztl.cluster.raft;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.cluster.replica.Entry;
import io.queztl.cluster.replica.Ledger;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Seat;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.jspecify.annotations.Nullable;

/** The Ratis server of one seat. Ratis knows a voter as {@code NAME@SEAT}. Thread-safe. */
final class Voter implements AutoCloseable {
    private static final int REQUEST_MILLIS = 4000;
    private static final int RECONFIGURATION_MILLIS = 30_000;

    private final RaftNode node;
    private final long seat;
    private final LedgerMachine machine;
    private final RaftServer server;
    private final RaftServer.Division division;
    private final RaftGroupId group;

    /** Where Ratis looks for each voter, by its id; it never changes that while it runs. */
    private final Map<RaftPeerId, String> addresses = new ConcurrentHashMap<>();

    private final ClientId client = ClientId.randomId();
    private final AtomicLong calls = new AtomicLong();

    private Voter(
            RaftNode node, long seat, LedgerMachine machine, RaftServer server, RaftGroupId group)
            throws IOException {
        this.node = node;
        this.seat = seat;
        this.machine = machine;
        this.server = server;
        this.group = group;
        division = server.getDivision(group);
    }

    /** Starts the server of this member's seat in a ledger, with the log that a folder has. */
    static Voter start(RaftNode node, Ledger ledger, Seat seat, Path folder) throws IOException {
        RaftGroupId group =
                RaftGroupId.valueOf(
                        UUID.nameUUIDFromBytes(
                                (node.cluster() + "/" + ledger.generation())
                                        .getBytes(StandardCharsets.UTF_8)));
        RaftPeer self = peer(node.name(), seat.number(), node.address());
        // Only a ledger without entries may found a group: later, the log may have been lost.
        boolean founder = ledger.position() == ledger.generation();
        if (!founder && seat.phase() == Seat.Phase.VOTING && !Files.exists(folder)) {
            // With an empty log it could help to elect a leader that lacks committed entries.
            throw new IOException("the log is missing");
        }
        LedgerMachine machine = new LedgerMachine(node.replica(), founder ? ledger : null);
        boolean alone = ledger.state().roster().seats().size() == 1;
        RaftServer server = null;
        try {
            server =
                    RaftServer.newBuilder()
                            .setServerId(self.getId())
                            .setGroup(RaftGroup.valueOf(group, founder ? List.of(self) : List.of()))
                            .setOption(RaftStorage.StartupOption.RECOVER)
                            .setStateMachine(machine)
                            .setProperties(
                                    new RatisSettings(node.timeScale())
                                            .properties(folder, node.address(), alone))
                            .setParameters(RatisSettings.parameters(node.tls()))
                            .build();
            // Ratis keeps the first address that it learns, and its log may have an earlier one.
            List<RaftPeer> peers = peers(node, ledger.state());
            server.getServerRpc().addRaftPeers(peers);
            server.start();
            Voter started = new Voter(node, seat.number(), machine, server, group);
            peers.forEach(peer -> started.addresses.put(peer.getId(), peer.getAddress()));
            return started;
        } catch (IOException | RuntimeException e) {
            if (server != null) {
                server.close();
            }
            throw failure(e);
        }
    }

    private static IOException failure(Throwable thrown) {
        Throwable cause = thrown;
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        return new IOException(
                Objects.requireNonNullElse(cause.getMessage(), cause.toString()), thrown);
    }

    private static RaftPeer peer(String name, long seat, NodeAddress address) {
        String host = address.host().contains(":") ? "[" + address.host() + "]" : address.host();
        return RaftPeer.newBuilder()
                .setId(name + "@" + seat)
                .setAddress(host + ":" + address.raft().getPort())
                .build();
    }

    private static RaftPeer peer(RaftNode node, ClusterState state, String name) {
        Seat seat = Objects.requireNonNull(state.roster().seats().get(name));
        return peer(name, seat.number(), node.addresses().locate(state.member(name)).address());
    }

    private static List<RaftPeer> peers(RaftNode node, ClusterState state) {
        return state.roster().seats().keySet().stream()
                .map(name -> peer(node, state, name))
                .toList();
    }

    /**
     * Returns whether a voter has moved since this server learned of it, so that it must restart.
     */
    boolean hasOldAddress(ClusterState state) {
        return peers(node, state).stream()
                .anyMatch(peer ->
                        !addresses
                                .computeIfAbsent(peer.getId(), _ -> peer.getAddress())
                                .equals(peer.getAddress()));
    }

    /** Returns the position up to which the log has been applied. */
    long position() {
        return machine.ledger() instanceof Ledger ledger ? ledger.position() : 0;
    }

    private static String name(RaftPeerId id) {
        return id.toString().substring(0, id.toString().lastIndexOf('@'));
    }

    long seat() {
        return seat;
    }

    /**
     * Returns what this server has failed to write, or null. It must then be restarted, since Ratis
     * neither closes itself nor tries again. After an error of the log, all later writes fail, but
     * a leader keeps its role. After an error of its vote, a candidate holds no further election.
     */
    @Nullable String writeFailure() throws IOException {
        if (machine.logFailure() instanceof Throwable thrown) {
            return failure(thrown).getMessage();
        }
        // Ratis changes and stores its term with this lock.
        synchronized (division) {
            return isAlive() && division.getRaftLog().loadMetadata().getTerm() < term()
                    ? "the term was not stored"
                    : null;
        }
    }

    /** Returns false once Ratis has closed itself, as it does when it is removed. */
    boolean isAlive() {
        return division.getInfo().isAlive();
    }

    /** Returns Raft's term if this is the leader and has applied all earlier terms, or 0. */
    long leaderTerm() {
        return isAlive() && division.getInfo().isLeaderReady()
                ? division.getInfo().getCurrentTerm()
                : 0;
    }

    /** Returns Raft's term, or 0 if the server has closed. */
    long term() {
        return isAlive() ? division.getInfo().getCurrentTerm() : 0;
    }

    /** Returns the member that was last known as the leader. */
    @Nullable String leader() {
        RaftPeerId id = division.getInfo().getLeaderId();
        return id == null || !isAlive() ? null : name(id);
    }

    /** Returns the names of Raft's voters, or null while these are changing. */
    @Nullable Set<String> voters() {
        var configuration = division.getRaftConf();
        if (!configuration.getPreviousPeers().isEmpty()
                || configuration.getLogEntryIndex()
                        > division.getRaftLog().getLastCommittedIndex()) {
            return null;
        }
        return configuration.getCurrentPeers().stream()
                .map(peer -> name(peer.getId()))
                .collect(Collectors.toSet());
    }

    /** Returns whether a seat is among the voters of this server's configuration. */
    boolean knows(String name, long number) {
        return division.getRaftConf().getCurrentPeers().stream()
                .anyMatch(peer -> id(peer.getId()).equals(new LeaderCheck.Id(name, number)));
    }

    /** Returns the log index of this server's configuration. */
    long configurationIndex() {
        return division.getRaftConf().getLogEntryIndex();
    }

    /** Returns the file from which Ratis reads a configuration entry when it starts. */
    Path configurationFile() {
        return machine.configurationFile();
    }

    /** Waits until a majority has confirmed this leader, and all committed entries are applied. */
    void confirm() throws IOException, InterruptedException {
        long term = leaderTerm();
        var configuration = division.getRaftConf();
        List<Set<LeaderCheck.Id>> sets =
                Stream.of(configuration.getCurrentPeers(), configuration.getPreviousPeers())
                        .filter(peers -> !peers.isEmpty())
                        .map(peers ->
                                peers.stream()
                                        .map(peer -> id(peer.getId()))
                                        .collect(Collectors.toSet()))
                        .toList();
        if (term == 0 || !new LeaderCheck(node).confirms(term, sets)) {
            throw new IOException("a majority has not confirmed this leader");
        }
        submit(RaftClientRequest.readRequestType(), Message.EMPTY);
    }

    private static LeaderCheck.Id id(RaftPeerId id) {
        String name = name(id);
        return new LeaderCheck.Id(name, Long.parseLong(id.toString().substring(name.length() + 1)));
    }

    /** Commits and applies an entry. After an exception it may still be committed. */
    void append(Entry entry) throws IOException, InterruptedException {
        submit(
                RaftClientRequest.writeRequestType(),
                Message.valueOf(node.replica().format().write(entry)));
    }

    private void submit(RaftClientRequest.Type type, Message message)
            throws IOException, InterruptedException {
        RaftClientRequest request =
                RaftClientRequest.newBuilder()
                        .setClientId(client)
                        .setServerId(server.getId())
                        .setGroupId(group)
                        .setCallId(calls.incrementAndGet())
                        .setType(type)
                        .setMessage(message)
                        .build();
        await(server.submitClientRequestAsync(request), node.scaled(REQUEST_MILLIS));
    }

    /** Adds a member that has a seat to Raft's voters, after it has received the state. */
    void add(ClusterState state, String name) throws IOException, InterruptedException {
        List<RaftPeer> peers = new ArrayList<>(division.getRaftConf().getCurrentPeers());
        peers.add(peer(node, state, name));
        configure(peers);
    }

    /** Removes another member from Raft's voters. */
    void remove(String name) throws IOException, InterruptedException {
        configure(
                division.getRaftConf().getCurrentPeers().stream()
                        .filter(peer -> !name(peer.getId()).equals(name))
                        .toList());
    }

    private void configure(List<RaftPeer> peers) throws IOException, InterruptedException {
        await(
                server.setConfigurationAsync(
                        new SetConfigurationRequest(
                                client, server.getId(), group, calls.incrementAndGet(), peers)),
                node.scaled(RECONFIGURATION_MILLIS));
    }

    /** Makes another voter the leader. */
    void transfer(ClusterState state, String name) throws IOException, InterruptedException {
        Duration limit = node.scaled(REQUEST_MILLIS);
        await(
                server.transferLeadershipAsync(
                        new TransferLeadershipRequest(
                                client,
                                server.getId(),
                                group,
                                calls.incrementAndGet(),
                                peer(node, state, name).getId(),
                                limit.toMillis())),
                limit.multipliedBy(2));
    }

    private static void await(CompletableFuture<RaftClientReply> future, Duration limit)
            throws IOException, InterruptedException {
        try {
            RaftClientReply reply = future.get(limit.toMillis(), TimeUnit.MILLISECONDS);
            if (!reply.isSuccess()) {
                throw new IOException(String.valueOf(reply.getException()));
            }
        } catch (ExecutionException e) {
            throw failure(e);
        } catch (TimeoutException e) {
            throw new IOException("the other voters did not respond", e);
        }
    }

    /**
     * Returns the ledger after all entries of the log, or null if there is none. The last entries
     * may have been committed without this voter learning of it.
     */
    @Nullable Ledger ledgerAtEndOfLog() throws IOException {
        // The index is read first: an entry that is applied twice has no effect.
        long applied = machine.getLastAppliedTermIndex().getIndex();
        Ledger ledger = machine.ledger();
        RaftLog log = division.getRaftLog();
        for (long i = applied + 1; ledger != null && isAlive() && i < log.getNextIndex(); i++) {
            LogEntryProto logged = log.get(i);
            if (logged != null && logged.hasStateMachineLogEntry()) {
                ledger = node.replica().format().apply(ledger, machine.entry(logged));
            }
        }
        return ledger;
    }

    @Override
    public void close() throws IOException {
        server.close();
    }
}
