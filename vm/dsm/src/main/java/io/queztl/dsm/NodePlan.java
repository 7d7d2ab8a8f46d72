package io.queztl.dsm;

import io.queztl.machine.cpu.Topology;
import java.util.List;

/**
 * The machine that all nodes of a distributed VM build their part of.
 *
 * @param names of the nodes, in order
 * @param jitterMicros for tests: the longest delay that is added to a frame
 * @param skewPercent for tests: how much the clocks of the nodes differ in rate
 */
public record NodePlan(
        List<String> names,
        int cpus,
        long memoryBytes,
        String cpuModel,
        int timeScale,
        int jitterMicros,
        int skewPercent) {
    /** The version of everything that nodes send each other. */
    public static final int VERSION = 1;

    /** Copies the list. */
    public NodePlan {
        names = List.copyOf(names);
    }

    Topology topology() {
        return new Topology(cpus, names.size());
    }

    /** Returns the slowdown of a node's clock: a skew makes odd nodes slower, even ones faster. */
    double slowdown(int node) {
        return timeScale * (1 + (node % 2 == 0 ? -skewPercent : skewPercent) / 100.0);
    }
}
