package io.queztl.cluster.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.cluster.GroupEvent;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.group.Sighting.Condition;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupChange;
import io.queztl.cluster.state.GroupMember;
import io.queztl.cluster.state.GroupMember.Phase;
import io.queztl.store.network.Reservation;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The real planner and the real changes, with nodes and VMs that a test controls. A tick is a
 * second.
 */
final class SimulatedGroup implements GroupPlanner.Surroundings {
    static final String NAME = "web";
    static final List<String> NODES = List.of("a", "b", "c");
    static final int START_SECONDS = 3;
    static final int START_TIMEOUT = 20;

    final Set<String> silent = new HashSet<>();
    final Set<String> drained = new HashSet<>();

    /** The nodes on which each start fails. */
    final Set<String> faulty = new HashSet<>();

    /** What becomes of the starts of a revision, if they do not become healthy. */
    final Map<Long, Condition> broken = new HashMap<>();

    final Map<String, Condition> vms = new HashMap<>();
    final List<GroupEvent> events = new ArrayList<>();

    /** The second in which each member was placed. */
    final List<Long> placements = new ArrayList<>();

    /** In percent of one member. */
    double load;

    int room = Integer.MAX_VALUE;
    ClusterState state;
    long seconds;

    private final Map<String, Long> created = new HashMap<>();
    private @Nullable GroupMemory memory;

    SimulatedGroup(int min, int max) {
        GroupPolicy policy = new GroupPolicy(min, max, 50, 30, START_TIMEOUT, 5);
        state =
                new GroupChange.CreateGroup(
                                Group.of(NAME, "id", policy, Reservation.NONE, revision(1)))
                        .apply(ClusterState.EMPTY);
    }

    private static Group.Revision revision(long number) {
        return new Group.Revision(number, "{}", "image", "digest", "a");
    }

    Group group() {
        return state.groups().get(NAME);
    }

    List<GroupMember> serving() {
        return group().members().stream()
                .filter(member -> member.phase() == Phase.SERVING)
                .toList();
    }

    String describe() {
        return GroupInfos.of(state, group(), this::sighting).state();
    }

    void update() {
        state =
                new GroupChange.ReviseGroup(NAME, "id", revision(group().revision().number() + 1))
                        .apply(state);
    }

    void scale(int min, int max) {
        state =
                new GroupChange.ScaleGroup(
                                NAME, new GroupPolicy.Patch(min, max, null, null, null, null))
                        .apply(state);
    }

    void changeLeader() {
        memory = null;
    }

    SimulatedGroup run(int duration) {
        for (int i = 0; i < duration && !state.groups().named().isEmpty(); i++) {
            seconds++;
            group().members().forEach(this::actAsNode);
            lead();
        }
        return this;
    }

    private void actAsNode(GroupMember member) {
        if (silent.contains(member.node())) {
            return;
        }
        if (member.phase() == Phase.DRAINING) {
            vms.remove(member.id());
        } else if (created.putIfAbsent(member.id(), seconds) == null) {
            vms.put(member.id(), Condition.STARTING);
        } else if (vms.get(member.id()) == Condition.STARTING
                && seconds - created.getOrDefault(member.id(), 0L) >= START_SECONDS) {
            vms.put(
                    member.id(),
                    faulty.contains(member.node())
                            ? Condition.FAILED
                            : broken.getOrDefault(member.revision(), Condition.HEALTHY));
        }
    }

    private long working(Group group) {
        return group.members().stream()
                .filter(member ->
                        member.phase() == Phase.SERVING
                                && sighting(member).condition() == Condition.HEALTHY)
                .count();
    }

    private void lead() {
        Group before = group();
        GroupPlanner.Plan plan =
                GroupPlanner.plan(
                        before,
                        memory == null ? GroupMemory.startingAt(millis(), before) : memory,
                        this);
        memory = plan.memory();
        events.addAll(plan.events());
        if (plan.change() != null) {
            state = plan.change().apply(state);
        }
        if (!before.removing()) {
            check(before, group());
        }
    }

    private void check(Group before, Group after) {
        int desired = after.status().desired();
        assertThat(desired).isBetween(after.policy().min(), after.policy().max());
        long doubtful = after.serving().size() - working(after);
        assertThat(working(after) + doubtful)
                .as("the planner takes no capacity that is needed")
                .isGreaterThanOrEqualTo(Math.min(working(before), desired));
        assertThat(after.serving().size()).isLessThanOrEqualTo(desired);
        for (GroupMember member : after.members()) {
            GroupMember old = before.status().members().get(member.id());
            assertThat(member.phase())
                    .isGreaterThanOrEqualTo(old == null ? Phase.STARTING : old.phase());
            if (member.phase() == Phase.SERVING && (old == null || old.phase() != Phase.SERVING)) {
                assertThat(sighting(member).condition()).isEqualTo(Condition.HEALTHY);
            }
        }
    }

    @Override
    public long millis() {
        return seconds * 1000;
    }

    @Override
    public Instant date() {
        return Instant.ofEpochSecond(seconds);
    }

    @Override
    public long silenceMillis() {
        return 5000;
    }

    @Override
    public Sighting sighting(GroupMember member) {
        Condition condition =
                silent.contains(member.node())
                        ? Condition.UNKNOWN
                        : vms.getOrDefault(member.id(), Condition.ABSENT);
        Double percent =
                condition == Condition.HEALTHY
                        ? Double.valueOf(
                                Math.min(100, load / Math.max(1, group().serving().size())))
                        : null;
        return new Sighting(condition, percent, "it is " + condition);
    }

    @Override
    public String nodeOf(GroupMember member) {
        return member.node();
    }

    @Override
    public boolean isDrained(String node) {
        return drained.contains(node);
    }

    @Override
    public GroupMember place(
            Group group, long afterNumber, List<GroupMember> peers, Set<String> avoided) {
        String node =
                NODES.stream()
                        .filter(each ->
                                !silent.contains(each)
                                        && !drained.contains(each)
                                        && peers.size() < room)
                        .min(
                                Comparator.comparing((String each) -> avoided.contains(each))
                                        .thenComparingLong(each ->
                                                peers.stream()
                                                        .filter(peer -> peer.node().equals(each))
                                                        .count()))
                        .orElseThrow(() ->
                                new CommandException(
                                        ErrorCode.HOST_FAILURE,
                                        "no room at second %d.".formatted(seconds)));
        placements.add(seconds);
        return new GroupMember(
                "vm" + placements.size(),
                afterNumber + 1,
                node,
                group.target().number(),
                Phase.STARTING);
    }
}
