package io.queztl.cluster.state;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * All that the members agree on. Immutable.
 *
 * <p>A ledger of version 1 lacks the sections after the roster, and each is then read from an empty
 * JSON object. So a section's components are maps, lists, booleans or nullable.
 *
 * @param index grows with each change
 * @param members by name
 * @param vms by id
 */
public record ClusterState(
        long index,
        Map<String, Member> members,
        Map<String, VmRecord> vms,
        Networks networks,
        Roster roster,
        Settings settings,
        Failovers failovers,
        CheckpointHolders checkpoints,
        Groups groups,
        Volumes volumes) {
    /** The highest {@link Change#version} that this Queztl supports. */
    public static final int VERSION = 5;

    /** The {@link #VERSION} of the previous release. A node that supports less cannot join. */
    public static final int PREVIOUS_VERSION = 4;

    /** The state before the first change. */
    public static final ClusterState EMPTY =
            new ClusterState(
                    0,
                    Map.of(),
                    Map.of(),
                    Networks.NONE,
                    Roster.EMPTY,
                    Settings.NONE,
                    Failovers.NONE,
                    CheckpointHolders.NONE,
                    Groups.NONE,
                    Volumes.NONE);

    /** Copies the maps. Their order is unspecified, so a change must not depend on it. */
    public ClusterState {
        members = Map.copyOf(members);
        vms = Map.copyOf(vms);
    }

    /**
     * Returns a member.
     *
     * @throws CommandException if there is none of that name
     */
    public Member member(String name) {
        Member member = members.get(name);
        if (member == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "node '%s' is not in the cluster; 'queztl cluster status' lists the nodes."
                            .formatted(name));
        }
        return member;
    }

    /** Returns whether every member supports a state version. */
    public boolean supports(int version) {
        return members.keySet().stream().allMatch(name -> roster.version(name) >= version);
    }

    /** Returns a copy with another index. */
    public ClusterState at(long other) {
        return new ClusterState(
                other,
                members,
                vms,
                networks,
                roster,
                settings,
                failovers,
                checkpoints,
                groups,
                volumes);
    }

    /** Returns a copy in which a member is added or replaced; null removes it. */
    public ClusterState withMember(String name, @Nullable Member member) {
        return new ClusterState(
                index,
                with(members, name, member),
                vms,
                networks,
                roster,
                settings,
                failovers,
                checkpoints,
                groups,
                volumes);
    }

    /** Returns a copy in which a VM is added or replaced; null removes it. */
    public ClusterState withVm(String id, @Nullable VmRecord vm) {
        return new ClusterState(
                index,
                members,
                with(vms, id, vm),
                networks,
                roster,
                settings,
                failovers,
                checkpoints,
                groups,
                volumes);
    }

    /** Returns a copy with other networks. */
    public ClusterState withNetworks(Networks other) {
        return new ClusterState(
                index,
                members,
                vms,
                other,
                roster,
                settings,
                failovers,
                checkpoints,
                groups,
                volumes);
    }

    /** Returns a copy with other VMs. */
    public ClusterState withVms(Map<String, VmRecord> other) {
        return new ClusterState(
                index,
                members,
                other,
                networks,
                roster,
                settings,
                failovers,
                checkpoints,
                groups,
                volumes);
    }

    /** Returns a copy with another roster. */
    public ClusterState withRoster(Roster other) {
        return new ClusterState(
                index,
                members,
                vms,
                networks,
                other,
                settings,
                failovers,
                checkpoints,
                groups,
                volumes);
    }

    /** Returns a copy with other settings. */
    public ClusterState withSettings(Settings other) {
        return new ClusterState(
                index,
                members,
                vms,
                networks,
                roster,
                other,
                failovers,
                checkpoints,
                groups,
                volumes);
    }

    /** Returns a copy with other failovers. */
    public ClusterState withFailovers(Failovers other) {
        return new ClusterState(
                index,
                members,
                vms,
                networks,
                roster,
                settings,
                other,
                checkpoints,
                groups,
                volumes);
    }

    /** Returns a copy with other holders of checkpoints. */
    public ClusterState withCheckpoints(CheckpointHolders other) {
        return new ClusterState(
                index, members, vms, networks, roster, settings, failovers, other, groups, volumes);
    }

    /** Returns a copy with other groups. */
    public ClusterState withGroups(Groups other) {
        return new ClusterState(
                index,
                members,
                vms,
                networks,
                roster,
                settings,
                failovers,
                checkpoints,
                other,
                volumes);
    }

    /** Returns a copy with other volumes. */
    public ClusterState withVolumes(Volumes other) {
        return new ClusterState(
                index,
                members,
                vms,
                networks,
                roster,
                settings,
                failovers,
                checkpoints,
                groups,
                other);
    }

    /** Returns a copy of a map in which one entry is set; null removes it. */
    static <T> Map<String, T> with(Map<String, T> map, String key, @Nullable T value) {
        Map<String, T> copy = new HashMap<>(map);
        if (value == null) {
            copy.remove(key);
        } else {
            copy.put(key, value);
        }
        return copy;
    }
}
