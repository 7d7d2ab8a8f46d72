package io.queztl.gpu.compile;

import static io.queztl.gpu.device.GpuException.require;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Drops needless steps and blocks, numbers the rest, and finds where each register's value is
 * needed. A guard may skip the definition of a value together with its uses, so a value counts as
 * dead before the first block that assigns it.
 */
final class Liveness {
    private static final long MOST_BITS = 1L << 29;

    private final List<Run> runs;

    /** The registers that live in more than one block, in the order of their first assignments. */
    private final List<Virtual> shared = new ArrayList<>();

    private final BitSet[] atStart;

    Liveness(List<Run> runs) {
        this.runs = runs;
        dropUnusedValues();
        dropEmptyRuns();
        int[] assignedBefore = number();
        require(
                (long) runs.size() * shared.size() < MOST_BITS,
                "the kernel is too large to compile");
        atStart = new BitSet[runs.size()];
        Arrays.setAll(atStart, _ -> new BitSet());
        for (boolean changed = true; changed; ) {
            changed = false;
            for (Run run : runs.reversed()) {
                BitSet live = walk(run);
                live.clear(assignedBefore[run.index], Integer.MAX_VALUE);
                changed |= run.latch != null && !live.equals(atStart[run.index]);
                atStart[run.index] = live;
            }
        }
    }

    boolean isLive(Virtual virtual, Run run) {
        return virtual.shared >= 0 && atStart[run.index].get(virtual.shared);
    }

    /** The registers whose values are needed at the start of a block. */
    Stream<Virtual> liveAt(Run run) {
        return atStart[run.index].stream().mapToObj(shared::get);
    }

    private void dropUnusedValues() {
        Map<Virtual, List<Step>> definitions = new IdentityHashMap<>();
        ArrayDeque<Step> work = new ArrayDeque<>();
        for (Run run : runs) {
            for (Step step : run.steps) {
                if (step.result == null) {
                    work.add(step);
                } else {
                    definitions.computeIfAbsent(step.result, _ -> new ArrayList<>(1)).add(step);
                }
            }
        }
        for (Step step; (step = work.poll()) != null; ) {
            for (Virtual source : step.sources) {
                List<Step> needed = definitions.remove(source);
                if (needed != null) {
                    work.addAll(needed);
                }
            }
        }
        runs.forEach(run -> run.steps.removeIf(step -> definitions.containsKey(step.result)));
    }

    /** Keeps the blocks that start or repeat a loop. */
    private void dropEmptyRuns() {
        for (int i = 0; i < runs.size(); i++) {
            runs.get(i).index = i;
        }
        Map<Run, Run> bypass = new IdentityHashMap<>();
        for (Run run : runs.reversed()) {
            Run next = run.next;
            if (next != null && next.index <= run.index) {
                next.latch = run;
            } else if (next != null) {
                run.next = bypass.getOrDefault(next, next);
                run.taken = bypass.getOrDefault(run.taken, run.taken);
                if (run.steps.isEmpty() && run.latch == null && run.index > 0) {
                    bypass.put(run, run.next);
                }
            }
        }
        Set<Run> reached = new HashSet<>(List.of(runs.getFirst()));
        for (Run run : runs) {
            if (reached.contains(run)) {
                reached.addAll(run.successors());
            }
        }
        runs.retainAll(reached);
        runs.forEach(run -> run.latch = reached.contains(run.latch) ? run.latch : null);
    }

    /** Returns, by block, how many shared registers earlier blocks assign. */
    private int[] number() {
        int position = 0;
        for (int i = 0; i < runs.size(); i++) {
            Run run = runs.get(i);
            run.index = i;
            run.start = position;
            for (Step step : run.steps) {
                for (Virtual source : step.sources) {
                    if (!source.fixed) {
                        source.uses.add(position);
                        source.marked |= source.definitions.from(run.start) >= position;
                    }
                }
                if (step.result != null) {
                    step.result.definitions.add(position);
                }
                position++;
            }
            run.end = position++;
        }
        int[] assignedBefore = new int[runs.size()];
        for (Run run : runs) {
            assignedBefore[run.index] = shared.size();
            for (Step step : run.steps) {
                if (step.result != null && step.result.marked) {
                    step.result.marked = false;
                    step.result.shared = shared.size();
                    shared.add(step.result);
                }
            }
        }
        return assignedBefore;
    }

    /** Walks back through a block and notes which values die; returns those needed at its start. */
    private BitSet walk(Run run) {
        BitSet live = new BitSet();
        run.successors().forEach(next -> live.or(atStart[next.index]));
        for (Step step : run.steps.reversed()) {
            step.unused = step.result != null && !setLive(step.result, false, live);
            step.dying = 0;
            for (int i = 0; i < step.sources.length && !step.unused; i++) {
                if (step.sources[i].fixed || !setLive(step.sources[i], true, live)) {
                    step.dying |= 1 << i;
                }
            }
        }
        return live;
    }

    /** Returns the state before. */
    private static boolean setLive(Virtual virtual, boolean state, BitSet live) {
        boolean before = virtual.shared < 0 ? virtual.marked : live.get(virtual.shared);
        if (virtual.shared < 0) {
            virtual.marked = state;
        } else {
            live.set(virtual.shared, state);
        }
        return before;
    }
}
