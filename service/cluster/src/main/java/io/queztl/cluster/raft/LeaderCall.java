package io.queztl.cluster.raft;

import io.queztl.api.rpc.RpcClient;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.replica.Update;
import io.queztl.cluster.state.Seat;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One request to whichever voter is the leader. If the expected leader does not answer at once, all
 * voters are asked, repeatedly; so a leader that hangs costs an election and no timeout.
 */
final class LeaderCall {
    private static final int PATIENCE_MILLIS = 250;
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final int POLL_MILLIS = 25;

    /** After this time the heartbeats are recent enough to tell that no majority answers. */
    private static final int MINORITY_MILLIS = 1000;

    /** How long a change that gives up waits for the answers to its last requests. */
    private static final int SETTLE_MILLIS = 1000;

    private final RaftNode node;
    private final boolean change;
    private final Request request;
    private final BlockingQueue<Answer> answers = new LinkedBlockingQueue<>();
    private final Map<String, Thread> pending = new HashMap<>();
    private final Map<String, Long> answered = new HashMap<>();
    private boolean uncertain;

    /** Asks one voter, and returns null unless it is the leader. */
    @FunctionalInterface
    interface Request {
        @Nullable Update send(String voter) throws InterruptedException;
    }

    private record Answer(String voter, @Nullable Update update, boolean lost) {}

    private LeaderCall(RaftNode node, boolean change, Request request) {
        this.node = node;
        this.change = change;
        this.request = request;
    }

    static LeaderCall read(RaftNode node, Request request) {
        return new LeaderCall(node, false, request);
    }

    static LeaderCall change(RaftNode node, Request request) {
        return new LeaderCall(node, true, request);
    }

    /**
     * Gives the leader's answer to the replica.
     *
     * @param expected the probable leader
     * @return the leader, or null without a quorum
     */
    @Nullable String run(@Nullable String expected, Duration limit) throws InterruptedException {
        long begun = System.nanoTime();
        try {
            while (true) {
                Duration elapsed = Duration.ofNanos(System.nanoTime() - begun);
                if (elapsed.compareTo(limit) > 0
                        || (elapsed.compareTo(node.scaled(MINORITY_MILLIS)) > 0 && inMinority())) {
                    return change ? settle() : null;
                }
                if (expected != null
                        && answered.isEmpty()
                        && elapsed.compareTo(node.scaled(PATIENCE_MILLIS)) < 0) {
                    ask(expected);
                } else {
                    node.replica().ledger().state().roster().seats().keySet().forEach(this::ask);
                }
                if (nextAnswer() instanceof String leader) {
                    return leader;
                }
            }
        } finally {
            uncertain |= !pending.isEmpty();
            pending.values().forEach(Thread::interrupt);
        }
    }

    /**
     * Waits for the requests in progress. Voters are asked again and again, so there may be one at
     * any instant, and only its answer tells whether the change can still take effect.
     */
    private @Nullable String settle() throws InterruptedException {
        long deadline = System.nanoTime() + node.scaled(SETTLE_MILLIS).toNanos();
        while (!pending.isEmpty() && deadline - System.nanoTime() > 0) {
            if (nextAnswer() instanceof String leader) {
                return leader;
            }
        }
        return null;
    }

    /** Waits briefly for an answer, and returns its sender if that is the leader. */
    private @Nullable String nextAnswer() throws InterruptedException {
        if (answers.poll(POLL_MILLIS, TimeUnit.MILLISECONDS) instanceof Answer answer) {
            pending.remove(answer.voter());
            answered.put(answer.voter(), System.nanoTime());
            uncertain |= answer.lost();
            if (answer.update() != null) {
                node.replica().accept(answer.update());
                return answer.voter();
            }
        }
        return null;
    }

    /** Returns whether a voter may have acted on the request without answering. */
    boolean isUncertain() {
        return uncertain;
    }

    private void ask(String voter) {
        Long last = answered.get(voter);
        if (!pending.containsKey(voter)
                && (last == null || System.nanoTime() - last > RETRY_NANOS)) {
            pending.put(voter, Thread.startVirtualThread(() -> send(voter)));
        }
    }

    private void send(String voter) {
        try {
            answers.add(new Answer(voter, request.send(voter), false));
        } catch (CommandException e) {
            boolean lost = e.code() == ErrorCode.UNAVAILABLE && !RpcClient.wasNotSent(e);
            answers.add(new Answer(voter, null, lost));
        } catch (InterruptedException e) {
            // The call is over.
        }
    }

    private boolean inMinority() {
        List<String> voters = voters();
        return silent(voters).size() >= (voters.size() + 1) / 2;
    }

    private List<String> voters() {
        return node.replica().ledger().state().roster().seated(Seat.Phase.VOTING);
    }

    private List<String> silent(List<String> voters) {
        return voters.stream().filter(name -> !node.liveness().silence(name).isZero()).toList();
    }

    /** Returns the error for a call that no leader has answered. */
    CommandException noQuorum() {
        List<String> voters = voters();
        List<String> silent = silent(voters);
        String reason =
                silent.isEmpty()
                        ? "its voters have no leader"
                        : "%d of %d voters answer (silent: %s)"
                                .formatted(
                                        voters.size() - silent.size(),
                                        voters.size(),
                                        String.join(", ", silent));
        return new CommandException(
                ErrorCode.UNAVAILABLE,
                "the cluster has no quorum: %s%s; %s."
                        .formatted(
                                reason,
                                change && uncertain ? ", and the change may still take effect" : "",
                                inMinority()
                                        ? "start their daemons, or run 'queztl cluster recover' if they are lost for good"
                                        : "try again, or see 'queztl cluster status'"));
    }
}
