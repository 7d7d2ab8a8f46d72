package io.queztl.cluster.group;

import io.queztl.api.cluster.GroupInfo;
import io.queztl.cluster.group.Sighting.Condition;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupMember;
import io.queztl.cluster.state.GroupMember.Phase;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.TreeMap;
import java.util.function.Function;

/** Describes a group for users. */
final class GroupInfos {
    private GroupInfos() {}

    static GroupInfo of(
            ClusterState state, Group group, Function<GroupMember, Sighting> sightings) {
        List<GroupInfo.Instance> members = new ArrayList<>();
        DoubleSummaryStatistics cpu = new DoubleSummaryStatistics();
        for (GroupMember member : group.members()) {
            Sighting seen = sightings.apply(member);
            if (member.phase() == Phase.SERVING && seen.cpuPercent() != null) {
                cpu.accept(seen.cpuPercent());
            }
            boolean expected =
                    member.phase() == Phase.DRAINING
                            || member.phase() == Phase.STARTING
                                    && seen.condition() == Condition.ABSENT;
            members.add(
                    new GroupInfo.Instance(
                            group.nameOf(member),
                            member.id(),
                            member.nodeIn(state),
                            member.revision(),
                            member.phase().name().toLowerCase(Locale.ROOT),
                            seen.cpuPercent(),
                            expected || seen.detail().isEmpty() ? null : seen.detail()));
        }
        Group.Status status = group.status();
        return new GroupInfo(
                group.name(),
                group.id(),
                state(group),
                group.revision().image(),
                group.revision().number(),
                group.policy(),
                group.removing() ? 0 : group.policy().clamp(status.desired()),
                group.serving().size(),
                cpu.getCount() == 0 ? null : Math.round(cpu.getAverage() * 10) / 10.0,
                status.failures(),
                isRescaled(group) && !status.halted() ? null : status.problem(),
                group.networking().ports().stream().map(port -> port.published().text()).toList(),
                new TreeMap<>(group.networking().addresses()),
                members,
                status.events());
    }

    /**
     * Returns whether the leader has yet to see new bounds, so that its last problem may be void.
     */
    private static boolean isRescaled(Group group) {
        return group.policy().clamp(group.status().desired()) != group.status().desired();
    }

    private static String state(Group group) {
        Group.Status status = group.status();
        if (group.removing()) {
            return GroupInfo.REMOVING;
        }
        if (group.previous() != null) {
            return status.halted() ? GroupInfo.HALTED : GroupInfo.UPDATING;
        }
        if (isRescaled(group)) {
            return GroupInfo.SCALING;
        }
        if (status.problem() != null) {
            return GroupInfo.DEGRADED;
        }
        boolean settled =
                status.members().size() == status.desired()
                        && group.serving().size() == status.desired();
        return settled ? GroupInfo.READY : GroupInfo.SCALING;
    }
}
