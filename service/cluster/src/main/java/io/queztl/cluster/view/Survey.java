package io.queztl.cluster.view;

import io.queztl.base.CommandException;
import io.queztl.cluster.member.Cluster;
import io.queztl.linux.Log;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;

/** One question to several members at once. A member that fails or is late has no answer. */
public final class Survey<T> {
    /**
     * How long a list waits for a sign of life, and any question for a member without heartbeats.
     */
    static final Duration SHORT = Duration.ofSeconds(1);

    /** How long other questions wait for a member that is known to be alive. */
    private static final Duration LONG = Duration.ofSeconds(5);

    private final long begun = System.nanoTime();
    private final Function<String, Duration> limit;
    private final Map<String, FutureTask<T>> pending = new TreeMap<>();

    /** A remote call. */
    @FunctionalInterface
    public interface Question<T> {
        /** Asks one member. */
        T ask(String node) throws IOException, InterruptedException;
    }

    private Survey(Function<String, Duration> limit) {
        this.limit = limit;
    }

    /**
     * Starts to ask; the caller must collect the {@link #answers}.
     *
     * @param limit a member's time from now on; asked again when that is over, so it may grow
     */
    static <T> Survey<T> start(
            Collection<String> nodes, Function<String, Duration> limit, Question<T> question) {
        Survey<T> survey = new Survey<>(limit);
        for (String node : nodes) {
            FutureTask<T> task = new FutureTask<>(() -> question.ask(node));
            survey.pending.put(node, task);
            Thread.ofVirtual().name("queztl-survey").start(task);
        }
        return survey;
    }

    /** Asks, and waits for each member as long as its heartbeats justify. */
    public static <T> SortedMap<String, T> ask(
            Cluster cluster, Collection<String> nodes, Question<T> question)
            throws InterruptedException {
        return start(nodes, node -> limit(cluster, node), question).answers();
    }

    /** Returns how long a member gets to answer. */
    static Duration limit(Cluster cluster, String node) {
        boolean alive = node.equals(cluster.self()) || cluster.health().apply(node) != null;
        return cluster.scaled(alive ? LONG : SHORT);
    }

    /** Returns the names of the members other than this one. */
    static List<String> others(Cluster cluster) {
        return cluster.store().current().members().keySet().stream()
                .filter(node -> !node.equals(cluster.self()))
                .toList();
    }

    /** Waits for the answers, and returns them by node. */
    SortedMap<String, T> answers() throws InterruptedException {
        SortedMap<String, T> answers = new TreeMap<>();
        try {
            for (Map.Entry<String, FutureTask<T>> each : pending.entrySet()) {
                try {
                    answers.put(each.getKey(), await(each.getKey(), each.getValue()));
                } catch (ExecutionException e) {
                    if (e.getCause() instanceof RuntimeException bug
                            && !(bug instanceof CommandException)) {
                        throw bug;
                    }
                    Log.debug(Survey.class, "a question to " + each.getKey(), e);
                } catch (TimeoutException e) {
                    Log.debug(Survey.class, "a question to " + each.getKey(), e);
                }
            }
        } finally {
            pending.values().forEach(each -> each.cancel(true));
        }
        return answers;
    }

    private T await(String node, FutureTask<T> answer)
            throws ExecutionException, InterruptedException, TimeoutException {
        while (true) {
            try {
                return answer.get(nanosLeft(node), TimeUnit.NANOSECONDS);
            } catch (TimeoutException e) {
                if (nanosLeft(node) <= 0) {
                    throw e;
                }
            }
        }
    }

    private long nanosLeft(String node) {
        return limit.apply(node).toNanos() - (System.nanoTime() - begun);
    }
}
