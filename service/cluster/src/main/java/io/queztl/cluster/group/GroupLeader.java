package io.queztl.cluster.group;

import io.queztl.api.VmDefinition;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.scheduler.Decision;
import io.queztl.cluster.scheduler.Scheduler;
import io.queztl.cluster.scheduler.Workload;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupMember;
import io.queztl.cluster.state.GroupMember.Phase;
import io.queztl.cluster.state.Leadership;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.cluster.view.NodeLoads;
import io.queztl.cluster.view.Reasons;
import io.queztl.store.vm.VmStore;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CancellationException;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The leader's duty: shows each group to the {@link GroupPlanner}, and commits the plan. One thread
 * runs it.
 */
public final class GroupLeader implements ClusterPart {
    private static final Duration SILENCE = Duration.ofSeconds(5);

    /** How long a group for which no node has room waits until the nodes are asked again. */
    private static final long ROOM_MILLIS = 5000;

    private final Cluster cluster;
    private long term = -1;

    /** By the id of a group. */
    private final Map<String, GroupMemory> memories = new HashMap<>();

    private final Map<String, Refusal> refusals = new HashMap<>();

    /**
     * Why the scheduler has chosen a member's node, until the VM has a record for that; by its id.
     */
    private final Map<String, String> reasons = new HashMap<>();

    private record Refusal(long serial, long millis, CommandException reason) {}

    /** Creates the part, which does nothing while this node is not the leader. */
    public GroupLeader(Cluster cluster) {
        this.cluster = cluster;
    }

    @Override
    public void close() {
        memories.clear();
    }

    @Override
    public void reconcile(ClusterState state) throws InterruptedException {
        Leadership leadership =
                state.groups().named().isEmpty() ? null : cluster.store().leadership();
        if (leadership == null || leadership.term() != term) {
            memories.clear();
            refusals.clear();
            reasons.clear();
        }
        if (leadership == null) {
            return;
        }
        term = leadership.term();
        List<Group> groups = state.groups().all();
        Set<String> ids = groups.stream().map(Group::id).collect(Collectors.toSet());
        memories.keySet().retainAll(ids);
        refusals.keySet().retainAll(ids);
        explain(state);
        Pass pass = new Pass(state, Sightings.gather(cluster, state, groups));
        for (Group group : groups) {
            advance(group, pass);
        }
    }

    private void advance(Group group, Pass pass) throws InterruptedException {
        GroupMemory memory =
                memories.computeIfAbsent(
                        group.id(), _ -> GroupMemory.startingAt(pass.millis(), group));
        GroupPlanner.Plan plan = GroupPlanner.plan(group, memory, pass);
        try {
            if (plan.change() != null) {
                cluster.store().commit(plan.change());
            }
        } catch (CommandException e) {
            if (e.code() == ErrorCode.CONFLICT || e.code() == ErrorCode.NOT_FOUND) {
                return; // a user was faster, and the next pass sees that
            }
            throw e;
        }
        memories.put(group.id(), plan.memory());
        plan.events().forEach(event -> note(cluster, group, event.event(), event.message()));
    }

    /** Records an event of a group among those of this node's VMs. */
    static void note(Cluster cluster, Group group, String event, String message) {
        cluster.local().store().journal().noteGroup(event, group.id(), group.name(), message);
    }

    private void explain(ClusterState state) throws InterruptedException {
        reasons.keySet().removeIf(id -> state.groups().groupOf(id) == null);
        for (String id : List.copyOf(reasons.keySet())) {
            if (state.vms().get(id) instanceof VmRecord vm
                    && reasons.remove(id) instanceof String reason) {
                Reasons.record(cluster.store(), id, vm.node(), new VmRecord.Reason(reason, true));
            }
        }
    }

    /** The cluster as one pass sees it. */
    private final class Pass implements GroupPlanner.Surroundings {
        private final ClusterState state;
        private final Sightings sightings;
        private final long millis = LocalMembers.nowMillis();
        private @Nullable Scheduler scheduler;

        Pass(ClusterState state, Sightings sightings) {
            this.state = state;
            this.sightings = sightings;
        }

        @Override
        public long millis() {
            return millis;
        }

        @Override
        public Instant date() {
            return Instant.now();
        }

        @Override
        public long silenceMillis() {
            return cluster.scaled(SILENCE).toMillis();
        }

        @Override
        public Sighting sighting(GroupMember member) {
            return sightings.of(member);
        }

        @Override
        public String nodeOf(GroupMember member) {
            return member.nodeIn(state);
        }

        @Override
        public boolean isDrained(String node) {
            return state.members().get(node) instanceof Member member && member.drained();
        }

        @Override
        public GroupMember place(
                Group group, long afterNumber, List<GroupMember> peers, Set<String> avoided) {
            if (refusals.get(group.id()) instanceof Refusal last
                    && last.serial() == group.serial()
                    && millis - last.millis() < ROOM_MILLIS) {
                throw last.reason();
            }
            long number = afterNumber + 1;
            while (VmChange.named(state, group.name() + "-" + number) != null) {
                number++;
            }
            GroupMember unplaced =
                    new GroupMember(
                            VmStore.newId(), number, "", group.target().number(), Phase.STARTING);
            Decision decision = choose(workload(group, unplaced), peers, avoided);
            try {
                GroupMember member =
                        new GroupMember(
                                unplaced.id(),
                                number,
                                decision.require(),
                                unplaced.revision(),
                                Phase.STARTING);
                reasons.put(member.id(), decision.reason());
                return member;
            } catch (CommandException e) {
                refusals.put(group.id(), new Refusal(group.serial(), millis, e));
                throw e;
            }
        }

        /**
         * The scheduler counts members that are about to go, too; so the nodes with the fewest
         * peers come first.
         */
        private Decision choose(Workload vm, List<GroupMember> peers, Set<String> avoided) {
            Map<String, Long> crowds =
                    peers.stream()
                            .collect(Collectors.groupingBy(this::nodeOf, Collectors.counting()));
            SortedSet<Long> sizes = new TreeSet<>(crowds.values());
            sizes.add(0L);
            for (long size : sizes) {
                Decision decision =
                        scheduler()
                                .place(
                                        vm,
                                        node ->
                                                !avoided.contains(node)
                                                        && crowds.getOrDefault(node, 0L) <= size);
                if (decision.node() != null) {
                    return decision;
                }
            }
            return scheduler().place(vm);
        }

        private Workload workload(Group group, GroupMember member) {
            VmDefinition vm = MemberDefinitions.read(group.target(), cluster.home());
            return Workload.of(member.id(), MemberDefinitions.member(vm, group, member));
        }

        /** The nodes are asked for their loads only in a pass that places a member. */
        private Scheduler scheduler() {
            if (scheduler != null) {
                return scheduler;
            }
            try {
                scheduler = new Scheduler(state, new NodeLoads(cluster).gather());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new CancellationException("the daemon is stopping");
            }
            for (Group group : state.groups().all()) {
                for (GroupMember member : group.members()) {
                    if (member.phase() == Phase.STARTING && !state.vms().containsKey(member.id())) {
                        scheduler.assume(workload(group, member), member.node(), false);
                    }
                }
            }
            return scheduler;
        }
    }
}
