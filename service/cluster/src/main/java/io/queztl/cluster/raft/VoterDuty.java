package io.queztl.cluster.raft;

import io.queztl.base.CommandException;
import io.queztl.base.files.FileTrees;
import io.queztl.cluster.replica.Ledger;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Seat;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs a Raft server while this member has a seat, and on the leader carries out the {@link
 * VoterPlan}. One thread calls {@link #step}.
 */
final class VoterDuty {
    private static final Duration IDLE = Duration.ofMillis(500);
    private static final Duration BUSY = Duration.ofMillis(50);
    private static final Duration RESTART = Duration.ofSeconds(2);
    private static final int LOST_MILLIS = 30_000;

    /** How long after a failed start this member declines a seat. */
    private static final long BROKEN_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** How long a starting voter waits for what the others know of its log. */
    private static final int WITNESS_MILLIS = 2000;

    private static final long MARK_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final RaftNode node;
    private final Path seats;
    private final LogWitness mark;
    private final long created = System.nanoTime();
    private volatile @Nullable Voter voter;
    private volatile long brokenUntil = System.nanoTime();

    /**
     * The seat whose log may lack what this member has acknowledged; 0 for none, -1 before the
     * first look.
     */
    private long doubted = -1;

    private long marked = System.nanoTime();
    private long clearedFor = -1;
    private boolean leading;
    private String failure = "";

    VoterDuty(RaftNode node) {
        this.node = node;
        seats = node.folder().resolve("raft");
        mark = new LogWitness(seats);
    }

    /** Returns this member's server, if one runs. */
    @Nullable Voter voter() {
        return voter;
    }

    RaftReport report() {
        long position = node.replica().ledger().position();
        boolean broken = brokenUntil - System.nanoTime() > 0;
        return voter instanceof Voter running && running.isAlive()
                ? new RaftReport(
                        position, running.seat(), running.leaderTerm(), broken, mark.position())
                : new RaftReport(position, 0, 0, broken, mark.position());
    }

    /** Does what is due, and waits for more. */
    boolean step() throws IOException, InterruptedException {
        Ledger ledger = node.replica().ledger();
        if (doubted < 0 && !awaitWitnesses(ledger)) {
            return true;
        }
        followSeat(ledger);
        Voter running = voter;
        if (running != null
                && running.position() > mark.position()
                && System.nanoTime() - marked >= MARK_NANOS) {
            marked = System.nanoTime();
            try {
                mark.write(running.position());
                failure = "";
            } catch (IOException e) {
                Log.warn(
                        VoterDuty.class,
                        "cannot write the mark of this voter's log",
                        e,
                        "it is tried again; check the data folder's disk");
            }
        }
        boolean leads = running != null && running.leaderTerm() > 0;
        if (leads && !leading) {
            node.log().accept("this node is now the cluster's leader.");
        }
        leading = leads;
        if (running != null && leads && !hasLostEntries(running) && lead(running)) {
            return true;
        }
        ClusterState state = ledger.state();
        boolean settled =
                state.roster().leaving().isEmpty()
                        && state.roster().seated(Seat.Phase.VOTING).size()
                                == state.roster().seats().size();
        node.replica()
                .await(
                        next -> !next.state().roster().equals(state.roster()),
                        settled ? IDLE : BUSY);
        return true;
    }

    /** Returns true once each member has answered or failed to, or the time is over. */
    private boolean awaitWitnesses(Ledger ledger) throws InterruptedException {
        boolean asked =
                ledger.state().members().keySet().stream()
                        .allMatch(name ->
                                node.liveness().report(name) != null
                                        || !node.liveness().silence(name).isZero());
        if (!asked && System.nanoTime() - created < node.scaled(WITNESS_MILLIS).toNanos()) {
            Thread.sleep(BUSY);
            return false;
        }
        doubted =
                mark.wasCopied()
                                && ledger.state().roster().seats().get(node.name())
                                        instanceof Seat seat
                        ? seat.number()
                        : 0;
        return true;
    }

    /**
     * Returns whether this member's log is in doubt, and the cluster may do without it. The leader
     * then takes its seat away, and grants a new one. If the others are too few, it votes once all
     * members answer: the newest state is then known, see {@link #hasLostEntries}.
     */
    private boolean abstains(ClusterState state, Seat seat) throws IOException {
        long witnessed = node.liveness().witnessed();
        if (seat.phase() == Seat.Phase.JOINING
                || !Files.exists(seats.resolve(Long.toString(seat.number())))) {
            return false;
        }
        // What the others saw before this seat was granted says nothing of its log.
        if (witnessed >= seat.number()
                && witnessed > mark.position()
                && (voter == null || witnessed > voter.position())) {
            doubted = seat.number();
        }
        if (doubted != seat.number()) {
            return false;
        }
        List<String> voters = state.roster().seated(Seat.Phase.VOTING);
        long sound =
                voters.stream()
                        .filter(name ->
                                !name.equals(node.name())
                                        && node.liveness().report(name) instanceof RaftReport report
                                        && !report.broken())
                        .count();
        if (sound > voters.size() / 2 || !allAnswer(state)) {
            return true;
        }
        mark.write(witnessed);
        doubted = 0;
        return false;
    }

    private boolean allAnswer(ClusterState state) {
        return state.members().keySet().stream()
                .allMatch(name -> node.liveness().report(name) != null);
    }

    /** Returns the highest position that this member or one that answers has; it is committed. */
    long newestPosition() {
        Ledger ledger = node.replica().ledger();
        long newest = ledger.position();
        for (String name : ledger.state().members().keySet()) {
            if (node.liveness().report(name) instanceof RaftReport report) {
                newest = Math.max(newest, report.position());
            }
        }
        return newest;
    }

    /**
     * Returns whether this leader may lack committed entries, as one that was elected with a
     * restored log can. It then commits nothing, and founds a new group once it has the newest
     * state of all members.
     */
    private boolean hasLostEntries(Voter leader) throws IOException, InterruptedException {
        long newest = newestPosition();
        if (leader.position() >= newest) {
            return false;
        }
        try {
            leader.confirm();
        } catch (IOException e) {
            return true;
        }
        Ledger ledger = node.replica().ledger();
        if (leader.position() >= newest || leader.seat() < ledger.generation()) {
            return false;
        }
        if (allAnswer(ledger.state()) && ledger.position() >= newestPosition()) {
            node.log()
                    .warn(
                            "the voters' logs have gone back in time; the cluster continues from the newest state of its members.");
            found(ledger);
        } else {
            complain(
                    "the voters' logs have gone back in time; the cluster waits until all members answer, or for 'queztl cluster recover'.");
        }
        return true;
    }

    /** Makes this member the only voter of a new group that begins with a ledger. */
    void found(Ledger ledger) throws IOException {
        Ledger recovered =
                ledger.recovered(
                        node.name(), ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now()));
        node.file().save(recovered);
        node.replica().offer(recovered, null);
    }

    private void complain(String message) {
        if (!message.equals(failure)) {
            node.log().warn(message);
        }
        failure = message;
    }

    private void followSeat(Ledger ledger) throws IOException, InterruptedException {
        Seat seat = ledger.state().roster().seats().get(node.name());
        long number = seat == null ? 0 : seat.number();
        if (seat != null && abstains(ledger.state(), seat)) {
            stop();
            brokenUntil = System.nanoTime() + BROKEN_NANOS;
            complain(
                    "this node's log may be from a backup, so it does not vote until the other members have brought it up to date.");
            pause(seat);
            return;
        }
        if (voter instanceof Voter running && running.writeFailure() instanceof String cause) {
            stop();
            complain(
                    "cannot write Raft's log in %s: %s; this node does not vote until it can. Check the data folder's disk."
                            .formatted(seats, cause));
            pause(seat);
            return;
        }
        if (voter instanceof Voter running && running.hasOldAddress(ledger.state())) {
            stop();
        }
        if (voter instanceof Voter running && (running.seat() != number || !running.isAlive())) {
            stop();
            if (running.seat() == number) {
                // Ratis has closed itself. If it was removed, the seat is about to be released.
                pause(seat);
                return;
            }
        }
        if (voter instanceof Voter running
                && MissedConfiguration.fetch(node, ledger.state(), running)
                        instanceof byte[] entry) {
            Path file = running.configurationFile();
            stop();
            DurableFiles.write(file, entry);
            node.log().accept("this node has learned of voters that were added while it was away.");
        }
        if (clearedFor != number) {
            // After a crash the file must not name a seat whose log is deleted.
            node.file().save(ledger);
            deleteOldLogs(ledger.position(), number);
            clearedFor = number;
        }
        if (seat != null && voter == null) {
            try {
                voter = Voter.start(node, ledger, seat, seats.resolve(Long.toString(number)));
                brokenUntil = System.nanoTime();
            } catch (IOException e) {
                brokenUntil = System.nanoTime() + BROKEN_NANOS;
                complain(
                        "cannot start Raft on port %d with the log in %s: %s; this node does not vote."
                                .formatted(node.address().raft().getPort(), seats, e.getMessage()));
                pause(seat);
            }
        }
    }

    private void pause(@Nullable Seat seat) throws InterruptedException {
        node.replica()
                .await(
                        next ->
                                !Objects.equals(
                                        seat, next.state().roster().seats().get(node.name())),
                        RESTART);
    }

    private void deleteOldLogs(long position, long kept) throws IOException {
        if (!Files.isDirectory(seats)) {
            return;
        }
        try (Stream<Path> folders = Files.list(seats)) {
            for (Path folder : folders.toList()) {
                String name = String.valueOf(folder.getFileName());
                if (name.matches("[0-9]{1,18}")
                        && Long.parseLong(name) <= position
                        && Long.parseLong(name) != kept) {
                    FileTrees.deleteQuietly(folder);
                }
            }
        }
    }

    /** Takes the plan's next step, and returns whether there was one. */
    private boolean lead(Voter running) throws InterruptedException {
        // Read before the ledger: a configuration is never newer than the seats that it came from.
        Set<String> voters = running.voters();
        Ledger ledger = node.replica().ledger();
        ClusterState state = ledger.state();
        VoterPlan.Step step = voters == null ? null : plan(ledger, voters).next();
        if (step == null || running.seat() < ledger.generation()) {
            return false;
        }
        try {
            switch (step) {
                case VoterPlan.Commit(var change) ->
                        running.append(
                                node.replica()
                                        .format()
                                        .entry(change, change.version(), ledger.position()));
                case VoterPlan.AddVoter(String name) -> {
                    running.add(state, name);
                    node.log().accept("node '%s' is now a voter.".formatted(name));
                }
                case VoterPlan.RemoveVoter(String name) -> {
                    running.remove(name);
                    node.log().accept("node '%s' is no longer a voter.".formatted(name));
                }
                case VoterPlan.TransferLeadership(String name) -> running.transfer(state, name);
            }
            return true;
        } catch (IOException | CommandException e) {
            // The next leader, or the next pass, continues from the same state.
            Log.debug(VoterDuty.class, "a change of the voters", e);
            Thread.sleep(IDLE);
            return false;
        }
    }

    private VoterPlan plan(Ledger ledger, Set<String> voters) {
        ClusterState state = ledger.state();
        Set<String> up = new HashSet<>();
        Set<String> lost = new HashSet<>();
        Set<String> broken = new HashSet<>();
        Set<String> serving = new HashSet<>();
        for (String name : state.members().keySet()) {
            RaftReport report = node.liveness().report(name);
            Seat seat = state.roster().seats().get(name);
            if (report != null && !report.broken()) {
                up.add(name);
                if (seat != null && seat.number() == report.seat()) {
                    serving.add(name);
                } else if (seat != null && seat.phase() == Seat.Phase.JOINING) {
                    node.liveness().hurry(name);
                }
            } else if (report != null) {
                broken.add(name);
            } else if (node.liveness().silence(name).compareTo(node.scaled(LOST_MILLIS)) > 0) {
                lost.add(name);
            }
        }
        return new VoterPlan(
                state, ledger.position(), node.name(), voters, up, lost, broken, serving);
    }

    /** Stops the server, if one runs. */
    void stop() throws IOException {
        if (voter instanceof Voter running) {
            voter = null;
            running.close();
        }
    }
}
