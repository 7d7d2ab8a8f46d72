package io.queztl.cluster.group;

import io.queztl.api.cluster.GroupEvent;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.base.CommandException;
import io.queztl.cluster.group.Sighting.Condition;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupChange;
import io.queztl.cluster.state.GroupMember;
import io.queztl.cluster.state.GroupMember.Phase;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One pass of the leader over one group: a pure function from the group, the sightings of its
 * members and the leader's memory to the group's next status.
 *
 * <p>A serving member is <em>outgoing</em> if it runs an old revision, its node is drained, or
 * nothing is known of it. It keeps serving until a replacement does.
 */
final class GroupPlanner {
    /** The longest wait between two attempts to start members that keep failing. */
    static final long MAX_BACKOFF_MILLIS = 300_000;

    /** How long a complete group must go without a failure until its failures are forgotten. */
    private static final long RECOVERY_MILLIS = 60_000;

    /** How long new members avoid a node on which one has failed to start. */
    private static final long AVOID_MILLIS = 600_000;

    private static final int KEPT_EVENTS = 20;

    /** Marks the kind of a problem in the cluster's state. It is stored; do not reword it. */
    private static final String NO_ROOM = "cannot place a member: ";

    /** The cluster around the group, at the time of one pass. */
    interface Surroundings {
        /** Returns the time by a clock that never goes back. */
        long millis();

        /** Returns the date, for events. */
        Instant date();

        /** Returns how long nothing may be known of a member until it is replaced. */
        long silenceMillis();

        Sighting sighting(GroupMember member);

        String nodeOf(GroupMember member);

        boolean isDrained(String node);

        /**
         * Returns a new member on the best node.
         *
         * @param peers the members that stay, from which it is to be apart
         * @param avoided nodes to use only if no other has room
         * @throws CommandException if no node has room
         */
        GroupMember place(
                Group group, long afterNumber, List<GroupMember> peers, Set<String> avoided);
    }

    /**
     * The result of a pass.
     *
     * @param change null if there is nothing to commit
     * @param events those that the change adds
     */
    record Plan(
            GroupChange.@Nullable AdvanceGroup change,
            List<GroupEvent> events,
            GroupMemory memory) {}

    private final Group group;
    private final Surroundings around;
    private final long now;
    private final Map<String, GroupMember> members = new LinkedHashMap<>();
    private final Map<String, GroupMemory.Since> conditions = new HashMap<>();
    private final Map<String, Long> avoided;
    private final List<GroupEvent> events = new ArrayList<>();
    private Autoscaler.History history;
    private long failedMillis;
    private int desired;
    private long lastNumber;
    private int failures;
    private boolean halted;
    private @Nullable String problem;

    private GroupPlanner(Group group, GroupMemory memory, Surroundings around) {
        this.group = group;
        this.around = around;
        now = around.millis();
        for (GroupMember member : group.members()) {
            members.put(member.id(), member);
            Condition condition = around.sighting(member).condition();
            GroupMemory.Since since = memory.conditions().get(member.id());
            conditions.put(
                    member.id(),
                    since != null && since.condition() == condition
                            ? since
                            : new GroupMemory.Since(condition, now));
        }
        avoided = new HashMap<>(memory.avoided());
        avoided.values().removeIf(millis -> now - millis > AVOID_MILLIS);
        history = memory.history();
        failedMillis = memory.failedMillis();
        Group.Status status = group.status();
        desired = status.desired();
        lastNumber = status.lastNumber();
        failures = status.failures();
        halted = status.halted();
        problem = status.problem();
    }

    static Plan plan(Group group, GroupMemory memory, Surroundings around) {
        return new GroupPlanner(group, memory, around).plan();
    }

    private Plan plan() {
        group.members().forEach(this::follow);
        boolean rolledOut = false;
        if (group.removing()) {
            desired = 0;
            active().forEach(this::drain);
        } else {
            scale();
            retire();
            start();
            rolledOut = settle();
        }
        List<GroupEvent> kept = new ArrayList<>(group.status().events());
        kept.addAll(events);
        Group.Status next =
                new Group.Status(
                        desired,
                        members,
                        lastNumber,
                        failures,
                        halted,
                        problem,
                        kept.subList(Math.max(0, kept.size() - KEPT_EVENTS), kept.size()));
        boolean changed =
                !next.equals(group.status()) || rolledOut || group.removing() && members.isEmpty();
        return new Plan(
                changed
                        ? new GroupChange.AdvanceGroup(
                                group.name(), group.id(), group.serial(), next, rolledOut)
                        : null,
                events,
                new GroupMemory(history, conditions, failedMillis, avoided));
    }

    // ---- what has happened to the members

    private void follow(GroupMember member) {
        Sighting seen = around.sighting(member);
        Condition condition = seen.condition();
        if (member.phase() == Phase.DRAINING) {
            // A node that returns deletes the VMs that are no longer members.
            if (condition == Condition.ABSENT || isLost(member)) {
                members.remove(member.id());
            }
        } else if (member.phase() == Phase.STARTING && (isEvicted(member) || isOutdated(member))) {
            drain(member); // its node abandons the start, which is no failure
        } else if (condition == Condition.FAILED) {
            fail(member, seen.detail());
        } else if (member.phase() == Phase.STARTING) {
            followStart(member, condition);
        }
    }

    private void followStart(GroupMember member, Condition condition) {
        int limit = group.policy().startTimeoutSeconds();
        if (condition == Condition.HEALTHY) {
            members.put(member.id(), member.in(Phase.SERVING));
        } else if (condition == Condition.STARTING
                && age(member) > TimeUnit.SECONDS.toMillis(limit)) {
            fail(member, "it did not become healthy within %d s".formatted(limit));
        }
    }

    private void fail(GroupMember member, String reason) {
        drain(member);
        if (group.removing()) {
            return;
        }
        String message =
                "%s failed on node '%s': %s"
                        .formatted(group.nameOf(member), around.nodeOf(member), reason);
        if (member.phase() == Phase.STARTING) {
            avoided.put(around.nodeOf(member), now);
        }
        if (!halted && group.previous() != null && member.revision() == group.revision().number()) {
            halted = true;
            problem =
                    "the roll-out of revision %d has halted, since %s"
                            .formatted(member.revision(), message);
            note("halt", problem);
            return;
        }
        note("replace", message);
        if (member.revision() == target()) {
            failures = Math.max(failures, group.status().failures() + 1);
            failedMillis = now;
            report(message);
        }
    }

    /** The reason of a halt stays until the next update. */
    private void report(@Nullable String message) {
        if (!halted) {
            problem = message;
        }
    }

    private long age(GroupMember member) {
        GroupMemory.Since since = conditions.get(member.id());
        return since == null ? 0 : now - since.millis();
    }

    private boolean isLost(GroupMember member) {
        if (age(member) < around.silenceMillis()) {
            return false;
        }
        return switch (around.sighting(member).condition()) {
            case UNKNOWN -> true;
            case ABSENT, STARTING -> member.phase() == Phase.SERVING;
            case PENDING, HEALTHY, FAILED, MIGRATING -> false;
        };
    }

    private long target() {
        return halted && group.previous() != null
                ? group.previous().number()
                : group.revision().number();
    }

    /** After a halt, what serves is left as it is. */
    private boolean isOutdated(GroupMember member) {
        return member.revision() != target() && !(halted && member.phase() == Phase.SERVING);
    }

    private boolean isEvicted(GroupMember member) {
        return around.isDrained(around.nodeOf(member))
                && around.sighting(member).condition() != Condition.MIGRATING;
    }

    private boolean isOutgoing(GroupMember member) {
        return isLost(member) || isEvicted(member) || isOutdated(member);
    }

    private List<GroupMember> active() {
        return members.values().stream()
                .filter(member -> member.phase() != Phase.DRAINING)
                .toList();
    }

    private List<GroupMember> staying() {
        return active().stream().filter(member -> !isOutgoing(member)).toList();
    }

    private static List<GroupMember> serving(List<GroupMember> among) {
        return among.stream().filter(member -> member.phase() == Phase.SERVING).toList();
    }

    // ---- what is to happen

    private void scale() {
        List<Double> percents = new ArrayList<>();
        for (GroupMember member : serving(active())) {
            if (around.sighting(member).cpuPercent() instanceof Double percent) {
                percents.add(percent);
            }
        }
        GroupPolicy policy = group.policy();
        Autoscaler.Decision decision = Autoscaler.decide(policy, desired, percents, history, now);
        history = decision.history();
        if (decision.desired() != desired) {
            double average = percents.stream().mapToDouble(Double::doubleValue).average().orElse(0);
            String reason =
                    decision.desired() == policy.clamp(desired)
                            ? "the bounds are %d to %d".formatted(policy.min(), policy.max())
                            : "CPU use is %d%%, and the target %d%%"
                                    .formatted(Math.round(average), policy.cpuTarget());
            note(
                    "scale",
                    "from %d to %d members: %s".formatted(desired, decision.desired(), reason));
            desired = decision.desired();
        }
    }

    private void retire() {
        // A member whose daemon is silent may well serve, so the last ones stay until they are
        // replaced.
        boolean othersServe =
                serving(active()).stream()
                        .anyMatch(
                                member -> around.sighting(member).condition() == Condition.HEALTHY);
        for (GroupMember member : active()) {
            if (isLost(member)
                    && (othersServe || desired == 0 || member.phase() == Phase.STARTING)) {
                note(
                        "replace",
                        "%s is lost: %s"
                                .formatted(group.nameOf(member), around.sighting(member).detail()));
                drain(member);
            } else if (member.phase() == Phase.STARTING && isOutgoing(member)) {
                drain(member);
            }
        }
        List<GroupMember> staying = new ArrayList<>(staying());
        while (staying.size() > desired) {
            GroupMember surplus = mostDispensable(staying);
            staying.remove(surplus);
            drain(surplus);
        }
        for (int extra = serving(active()).size() - desired; extra > 0; extra--) {
            List<GroupMember> serving = serving(active());
            Map<String, Long> crowds = crowds(serving);
            // Since no more than the desired number stay, the extra ones are outgoing.
            GroupMember next =
                    serving.stream()
                            .filter(this::isOutgoing)
                            .max(
                                    Comparator.comparing(this::isEvicted)
                                            .thenComparingLong(member ->
                                                    crowds.getOrDefault(around.nodeOf(member), 0L)))
                            .orElseThrow();
            if (isEvicted(next)) {
                note(
                        "replace",
                        "%s leaves the drained node '%s'"
                                .formatted(group.nameOf(next), around.nodeOf(next)));
            }
            drain(next);
        }
    }

    private Map<String, Long> crowds(List<GroupMember> among) {
        return among.stream().collect(Collectors.groupingBy(around::nodeOf, Collectors.counting()));
    }

    /** Prefers one that does not serve, then one on the most crowded node, then the youngest. */
    private GroupMember mostDispensable(List<GroupMember> among) {
        Map<String, Long> crowds = crowds(among);
        return Collections.max(
                among,
                Comparator.comparing((GroupMember member) -> member.phase() == Phase.STARTING)
                        .thenComparing(
                                member -> around.sighting(member).condition() != Condition.HEALTHY)
                        .thenComparingLong(member -> crowds.getOrDefault(around.nodeOf(member), 0L))
                        .thenComparingLong(GroupMember::number));
    }

    private void start() {
        // The status must have the halt before members of the previous revision are placed.
        if (halted != group.status().halted() || now - failedMillis < backoffMillis(failures)) {
            return;
        }
        List<GroupMember> staying = new ArrayList<>(staying());
        long outdated =
                active().stream()
                        .filter(member ->
                                isOutdated(member) && !isLost(member) && !isEvicted(member))
                        .count();
        long size = Math.min(desired, desired + Math.ceilDiv(desired, 4) - outdated);
        // A revision that is new or keeps failing is tried with one member.
        if (serving(staying).isEmpty() && (outdated > 0 || failures > 1)) {
            size = Math.min(desired, 1);
        }
        try {
            while (staying.size() < size) {
                GroupMember member = around.place(group, lastNumber, staying, avoided.keySet());
                lastNumber = member.number();
                members.put(member.id(), member);
                staying.add(member);
            }
        } catch (CommandException e) {
            // The first reason stays: its figures change with each pass.
            if (problem == null || !problem.startsWith(NO_ROOM)) {
                report(NO_ROOM + String.valueOf(e.getMessage()).replaceFirst("[.]$", ""));
            }
        }
    }

    /** Returns the wait after a failure: none after the first, and then 2, 4, 8 s and so on. */
    static long backoffMillis(int failures) {
        return failures < 2
                ? 0
                : Math.min(MAX_BACKOFF_MILLIS, 1000L << Math.min(failures - 1, Integer.SIZE));
    }

    /** Returns whether a roll-out has just finished. */
    private boolean settle() {
        List<GroupMember> staying = staying();
        boolean complete = serving(staying).size() >= desired;
        if (complete
                || staying.size() >= desired && problem != null && problem.startsWith(NO_ROOM)) {
            report(null);
        }
        if (complete && now - failedMillis >= RECOVERY_MILLIS) {
            failures = 0;
        }
        if (group.previous() == null
                || halted
                || !complete
                || active().stream().anyMatch(this::isOutdated)) {
            return false;
        }
        note("updated", "all members run revision %d".formatted(target()));
        return true;
    }

    private void drain(GroupMember member) {
        members.put(member.id(), member.in(Phase.DRAINING));
    }

    private void note(String event, String message) {
        events.add(new GroupEvent(around.date().toString(), event, message));
    }
}
