package io.queztl.cluster.group;

import io.queztl.api.cluster.GroupPolicy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Chooses the number of a group's members from their use of CPUs. A pure function: the caller
 * supplies the time, and keeps the {@link History} between calls.
 *
 * <p>The load is the sum of the members' use. The group needs that load divided by the target, with
 * these brakes:
 *
 * <ul>
 *   <li>It grows only if the average is a tenth above the target, and shrinks only as far as the
 *       average stays at or below the target. A steady load thus never moves it back and forth.
 *   <li>A member without a measurement counts as idle for growing, and as fully busy for shrinking.
 *   <li>It shrinks only to the most that it has needed within the policy's delay.
 *   <li>A step at most doubles it (or adds 4) or halves it, and steps are {@link #STEP_MILLIS}
 *       apart.
 * </ul>
 */
public final class Autoscaler {
    /** The least time between two steps, in which the measurements catch up with the last. */
    public static final long STEP_MILLIS = 10_000;

    /** How far the average may exceed the target before the group grows. */
    public static final double TOLERANCE = 0.1;

    /** So many members may be added in a step, however small the group is. */
    private static final int SMALL_STEP = 4;

    /** Keeps a rounding error from counting as a further member. */
    private static final double EPSILON = 1e-9;

    private Autoscaler() {}

    /** How many members the group needed at some time. */
    public record Need(long millis, int members) {}

    /**
     * What the autoscaler remembers of a group.
     *
     * @param peaks the needs within the delay of shrinking that no later one has reached
     * @param nextStepMillis the earliest time of the next step
     */
    public record History(List<Need> peaks, long nextStepMillis) {
        /**
         * Returns the history of a leader that knows no past, and so shrinks only after the delay.
         */
        public static History startingAt(long nowMillis, int desired) {
            return new History(List.of(new Need(nowMillis, desired)), nowMillis);
        }
    }

    /** The number of members that the group is to have, and the history for the next call. */
    public record Decision(int desired, History history) {}

    /**
     * Decides the size of a group.
     *
     * @param desired the last decision
     * @param cpuPercents the use of each serving member that has been measured, from 0 to 100
     * @param nowMillis of a clock that never goes back
     */
    public static Decision decide(
            GroupPolicy policy,
            int desired,
            List<Double> cpuPercents,
            History history,
            long nowMillis) {
        int current = policy.clamp(desired);
        int needed = policy.clamp(needed(policy.cpuTarget(), current, cpuPercents));

        List<Need> peaks = new ArrayList<>(history.peaks());
        long oldest = nowMillis - TimeUnit.SECONDS.toMillis(policy.shrinkAfterSeconds());
        peaks.removeIf(peak -> peak.millis() <= oldest || peak.members() <= needed);
        peaks.add(new Need(nowMillis, needed));

        int next = current;
        if (nowMillis >= history.nextStepMillis()) {
            next =
                    needed > current
                            ? Math.min(needed, current + Math.max(current, SMALL_STEP))
                            : Math.clamp(
                                    peaks.getFirst().members(), Math.ceilDiv(current, 2), current);
        }
        return new Decision(
                next,
                new History(
                        List.copyOf(peaks),
                        next == current ? history.nextStepMillis() : nowMillis + STEP_MILLIS));
    }

    private static long needed(int target, int current, List<Double> cpuPercents) {
        double load = 0;
        int measured = 0;
        for (double percent : cpuPercents) {
            if (!Double.isNaN(percent)) {
                load += Math.clamp(percent, 0, 100);
                measured++;
            }
        }
        if (load > (double) current * target * (1 + TOLERANCE)) {
            return members(load, target);
        }
        double worst = load + 100.0 * Math.max(0, current - measured);
        return Math.min(current, members(worst, target));
    }

    private static long members(double load, int target) {
        return (long) Math.ceil(load / target - EPSILON);
    }
}
