package io.queztl.e2e.operation;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Shortens a sequence that fails. It drops all steps of one kind, and then ever shorter stretches.
 * Each trial is a run of its own, so their number is limited.
 */
final class Shrinker<T> {
    private final Trial<T> trial;
    private final Set<List<T>> tried = new HashSet<>();
    private final int trials;
    private List<T> shortest;

    /** Runs a sequence. */
    @FunctionalInterface
    interface Trial<T> {
        /** Returns those of its steps that have led to the same failure; null if there is none. */
        @Nullable List<T> run(List<T> steps) throws Exception;
    }

    private Shrinker(List<T> failing, int trials, Trial<T> trial) {
        this.trial = trial;
        this.trials = trials;
        shortest = failing;
    }

    /** Returns the shortest part of a sequence that has failed in some trials. */
    static <T> List<T> shrink(List<T> failing, Function<T, Object> kind, int trials, Trial<T> trial)
            throws Exception {
        Shrinker<T> shrinker = new Shrinker<>(failing, trials, trial);
        shrinker.dropKinds(failing.stream().map(kind).distinct().toList(), kind);
        for (int length = shrinker.shortest.size() / 2; length > 1; length /= 2) {
            shrinker.dropStretches(length);
        }
        while (shrinker.dropStretches(1)) {
            // The loss of a step can make an earlier or later one needless.
        }
        return shrinker.shortest;
    }

    /** Most kinds have no part in a failure, so it tries many at once. */
    private void dropKinds(List<Object> kinds, Function<T, Object> kind) throws Exception {
        if (!attempt(shortest.stream().filter(step -> !kinds.contains(kind.apply(step))).toList())
                && kinds.size() > 1) {
            dropKinds(kinds.subList(kinds.size() / 2, kinds.size()), kind);
            dropKinds(kinds.subList(0, kinds.size() / 2), kind);
        }
    }

    private boolean dropStretches(int length) throws Exception {
        boolean shorter = false;
        for (int end = shortest.size(); end > 0; end = Math.min(end - length, shortest.size())) {
            List<T> rest = new ArrayList<>(shortest);
            rest.subList(Math.max(0, end - length), end).clear();
            shorter |= attempt(rest);
        }
        return shorter;
    }

    private boolean attempt(List<T> steps) throws Exception {
        if (steps.equals(shortest)) {
            return true;
        }
        if (!steps.isEmpty()
                && tried.size() < trials
                && tried.add(steps)
                && trial.run(steps) instanceof List<T> failing) {
            shortest = failing;
            return true;
        }
        return false;
    }
}
