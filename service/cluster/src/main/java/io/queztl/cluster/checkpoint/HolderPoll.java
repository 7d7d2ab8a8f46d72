package io.queztl.cluster.checkpoint;

import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.CheckpointHolders.Holders;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;

/**
 * What the holders of a VM have answered to one question.
 *
 * @param answers by node; none from a holder without an intact checkpoint
 * @param failures a clause for each other holder that was waited for
 */
record HolderPoll<T>(Map<String, T> answers, List<String> failures) {
    /** How long a silent holder is waited for. */
    private static final Duration SILENCE = Duration.ofSeconds(2);

    /** A call to a holder. */
    @FunctionalInterface
    interface Question<T> {
        @Nullable T ask(CheckpointPeer peer) throws IOException;
    }

    /**
     * Asks all holders at once.
     *
     * @param required those that are waited for even if they seem silent
     */
    static <T> HolderPoll<T> ask(
            Cluster cluster, Holders holders, List<String> required, Question<T> question)
            throws InterruptedException {
        Map<String, Future<Optional<T>>> calls = new TreeMap<>();
        for (String node : holders.all()) {
            FutureTask<Optional<T>> call =
                    new FutureTask<>(() ->
                            Optional.ofNullable(
                                    question.ask(
                                            cluster.peers()
                                                    .service(
                                                            node,
                                                            CheckpointPeer.class,
                                                            cluster.scaled(SILENCE)))));
            Thread.ofPlatform().daemon().name("queztl-holder-poll").start(call);
            calls.put(node, call);
        }
        Map<String, T> answers = new TreeMap<>();
        List<String> failures = new ArrayList<>();
        // A holder that the heartbeats show as silent is waited for only if no other will do.
        List<String> silent =
                holders.all().stream()
                        .filter(node -> cluster.health().apply(node) == null)
                        .filter(node -> !required.contains(node))
                        .toList();
        for (String node :
                holders.all().stream().sorted(Comparator.comparing(silent::contains)).toList()) {
            if (silent.contains(node)
                    && holders.complete().stream().anyMatch(answers::containsKey)) {
                break;
            }
            try {
                Objects.requireNonNull(calls.get(node))
                        .get()
                        .ifPresentOrElse(
                                answer -> answers.put(node, answer),
                                () ->
                                        failures.add(
                                                "node '%s' has no intact checkpoint"
                                                        .formatted(node)));
            } catch (ExecutionException e) {
                failures.add(Reasons.withFile(Objects.requireNonNullElse(e.getCause(), e)));
            }
        }
        return new HolderPoll<>(answers, failures);
    }
}
