package io.queztl.api.cluster;

import io.queztl.base.CommandException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * How a group scales, and how long it waits for its members.
 *
 * @param min the fewest members; 0 only if {@code max} is, since no members use no CPU
 * @param max the most members, not counting those that replace others
 * @param cpuTarget the average use of the members' CPUs that the autoscaler aims at, in percent
 * @param shrinkAfterSeconds how long the load must have been low before the group shrinks
 * @param startTimeoutSeconds how long a template or a member may take to become healthy
 * @param drainTimeoutSeconds how long a member that leaves may keep its connections
 */
public record GroupPolicy(
        int min,
        int max,
        int cpuTarget,
        int shrinkAfterSeconds,
        int startTimeoutSeconds,
        int drainTimeoutSeconds) {
    /** The most members of a group. */
    public static final int MAX_MEMBERS = 1000;

    /** One member. */
    public static final GroupPolicy DEFAULT = new GroupPolicy(1, 1, 70, 300, 180, 30);

    /** Members cannot be busier than 100%, so with a higher target the group could never grow. */
    private static final int MAX_CPU_TARGET = 90;

    private static final int MAX_SECONDS = 24 * 3600;

    /** A change of some settings; each is null to leave it as it is. */
    public record Patch(
            @Nullable Integer min,
            @Nullable Integer max,
            @Nullable Integer cpuTarget,
            @Nullable Integer shrinkAfterSeconds,
            @Nullable Integer startTimeoutSeconds,
            @Nullable Integer drainTimeoutSeconds) {
        /** Changes nothing. */
        public static final Patch NONE = new Patch(null, null, null, null, null, null);

        /** Returns the policy of a new group, whose maximum is its minimum unless it is given. */
        public GroupPolicy initial() {
            int least = Objects.requireNonNullElse(min, max != null && max == 0 ? 0 : DEFAULT.min);
            return new Patch(
                            least,
                            Objects.requireNonNullElse(max, least),
                            cpuTarget,
                            shrinkAfterSeconds,
                            startTimeoutSeconds,
                            drainTimeoutSeconds)
                    .applyTo(DEFAULT);
        }

        /**
         * Returns the changed policy.
         *
         * @throws CommandException if it is invalid
         */
        public GroupPolicy applyTo(GroupPolicy old) {
            return new GroupPolicy(
                    Objects.requireNonNullElse(min, old.min),
                    Objects.requireNonNullElse(max, old.max),
                    Objects.requireNonNullElse(cpuTarget, old.cpuTarget),
                    Objects.requireNonNullElse(shrinkAfterSeconds, old.shrinkAfterSeconds),
                    Objects.requireNonNullElse(startTimeoutSeconds, old.startTimeoutSeconds),
                    Objects.requireNonNullElse(drainTimeoutSeconds, old.drainTimeoutSeconds));
        }
    }

    /** Checks the ranges. */
    public GroupPolicy {
        requireRange("the minimum of members", min, 0, MAX_MEMBERS);
        requireRange("the maximum of members", max, 0, MAX_MEMBERS);
        if (min > max) {
            throw CommandException.usage(
                    "the minimum of %d members is above the maximum of %d; lower the minimum, or raise the maximum."
                            .formatted(min, max));
        }
        if (min == 0 && max > 0) {
            throw CommandException.usage(
                    "a group without members has no load to grow by; set the minimum to 1 or more, or the maximum to 0.");
        }
        requireRange("the CPU target in percent", cpuTarget, 1, MAX_CPU_TARGET);
        requireRange("the delay of shrinking in seconds", shrinkAfterSeconds, 0, MAX_SECONDS);
        requireRange("the start timeout in seconds", startTimeoutSeconds, 1, MAX_SECONDS);
        requireRange("the drain timeout in seconds", drainTimeoutSeconds, 0, MAX_SECONDS);
    }

    private static void requireRange(String what, int value, int least, int most) {
        if (value < least || value > most) {
            throw CommandException.usage(
                    "%s must be from %d to %d, not %d.".formatted(what, least, most, value));
        }
    }

    /** Returns the number of members within the bounds that is nearest to {@code count}. */
    public int clamp(long count) {
        return Math.clamp(count, min, max);
    }
}
