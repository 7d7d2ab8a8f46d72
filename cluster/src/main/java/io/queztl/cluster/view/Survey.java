package io.queztl.cluster.view;

import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.cluster.member.Cluster;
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
final class Survey<T> {
    /** How long a list waits, and how long any question waits for a member without heartbeats. */
    static final Duration SHORT = Duration.ofSeconds(1);

    /** How long other questions wait for a member that is known to be alive. */
    private static final Duration LONG = Duration.ofSeconds(5);

    private record Pending<T>(FutureTask<T> answer, long deadline) {}

    private final Map<String, Pending<T>> pending = new TreeMap<>();

    /** A remote call. */
    @FunctionalInterface
    interface Question<T> {
        T ask(String node) throws IOException, InterruptedException;
    }

    private Survey() {}

    /** Starts to ask; the caller must collect the {@link #answers}. */
    static <T> Survey<T> start(
            Collection<String> nodes, Function<String, Duration> limit, Question<T> question) {
        Survey<T> survey = new Survey<>();
        long now = System.nanoTime();
        for (String node : nodes) {
            FutureTask<T> task = new FutureTask<>(() -> question.ask(node));
            survey.pending.put(node, new Pending<>(task, now + limit.apply(node).toNanos()));
            Thread.ofVirtual().name("queztl-survey").start(task);
        }
        return survey;
    }

    /** Asks, and waits for each member as long as its heartbeats justify. */
    static <T> SortedMap<String, T> ask(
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
            for (Map.Entry<String, Pending<T>> each : pending.entrySet()) {
                long left = each.getValue().deadline() - System.nanoTime();
                try {
                    answers.put(
                            each.getKey(),
                            each.getValue().answer().get(left, TimeUnit.NANOSECONDS));
                } catch (ExecutionException e) {
                    if (e.getCause() instanceof RuntimeException bug
                            && !(bug instanceof CommandException)) {
                        throw bug;
                    }
                    DebugLog.ended(Survey.class, "a question to " + each.getKey(), e);
                } catch (TimeoutException e) {
                    DebugLog.ended(Survey.class, "a question to " + each.getKey(), e);
                }
            }
        } finally {
            pending.values().forEach(each -> each.answer().cancel(true));
        }
        return answers;
    }
}
