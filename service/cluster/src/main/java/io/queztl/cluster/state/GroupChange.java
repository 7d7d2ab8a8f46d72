package io.queztl.cluster.state;

import io.queztl.api.cluster.GroupPolicy;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.store.network.Reservation;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A change of the {@link Groups}. The leader commits {@link AdvanceGroup}, and users the others.
 */
public sealed interface GroupChange extends Change {
    /** The most groups of a cluster. */
    int MAX_GROUPS = 1024;

    @Override
    default int version() {
        return 2;
    }

    /** Adds a group whose name and ports nothing else has. */
    record CreateGroup(Group group) implements GroupChange {
        @Override
        public ClusterState apply(ClusterState state) {
            if (state.groups().named().containsKey(group.name())) {
                throw conflict(
                        "there is a group '%s' already; choose another name, or run 'queztl group update'."
                                .formatted(group.name()));
            }
            if (VmChange.named(state, group.name()) != null) {
                throw conflict(
                        "there is a VM '%s' already; choose another name for the group."
                                .formatted(group.name()));
            }
            if (state.groups().named().size() >= MAX_GROUPS) {
                throw conflict(
                        "the cluster has the maximum of %d groups; remove one."
                                .formatted(MAX_GROUPS));
            }
            List<NetworkChange.Address> addresses = new ArrayList<>();
            new TreeMap<>(group.networking().addresses())
                    .forEach((network, address) ->
                            addresses.add(new NetworkChange.Address(network, address)));
            Reservation _ =
                    Networks.forGroup(state, group.name(), addresses, group.networking().ports());
            return put(state.withNetworks(Networks.of(state)), group);
        }
    }

    /** Changes a group's policy. The leader then moves its size into the new bounds. */
    record ScaleGroup(String name, GroupPolicy.Patch patch) implements GroupChange {
        @Override
        public ClusterState apply(ClusterState state) {
            Group group = lasting(state, name);
            return put(
                    state,
                    group.next(
                            patch.applyTo(group.policy()),
                            group.revision(),
                            group.previous(),
                            false,
                            group.status()));
        }
    }

    /** Begins the roll-out of the revision after the group's present one. */
    record ReviseGroup(String name, String id, Group.Revision revision) implements GroupChange {
        @Override
        public ClusterState apply(ClusterState state) {
            Group group = lasting(state, name);
            if (!group.id().equals(id) || revision.number() != group.revision().number() + 1) {
                throw conflict(
                        "group '%s' has just been updated by another command; try again."
                                .formatted(name));
            }
            Group.Status old = group.status();
            Group.Status fresh =
                    new Group.Status(
                            old.desired(),
                            old.members(),
                            old.lastNumber(),
                            0,
                            false,
                            null,
                            old.events());
            return put(state, group.next(group.policy(), revision, fallback(group), false, fresh));
        }

        /** A revision that has never completed its roll-out is nothing to fall back on. */
        private static Group.@Nullable Revision fallback(Group group) {
            boolean broken = group.status().failures() > 0 && group.serving().isEmpty();
            return group.previous() != null || broken ? group.previous() : group.revision();
        }
    }

    /** Has the leader delete a group's members, and then the group. */
    record RemoveGroup(String name) implements GroupChange {
        @Override
        public ClusterState apply(ClusterState state) {
            Group group = state.groups().get(name);
            return put(
                    state,
                    group.next(
                            group.policy(),
                            group.revision(),
                            group.previous(),
                            true,
                            group.status()));
        }
    }

    /**
     * Records the leader's decisions, unless the group has changed since it read it. A group that
     * is being removed ends with its last member.
     *
     * @param rolledOut the previous revision is no longer needed
     */
    record AdvanceGroup(String name, String id, long serial, Group.Status status, boolean rolledOut)
            implements GroupChange {
        @Override
        public ClusterState apply(ClusterState state) {
            Group group = state.groups().get(name);
            if (!group.id().equals(id) || group.serial() != serial) {
                throw conflict("group '%s' has changed meanwhile.".formatted(name));
            }
            if (group.removing() && status.members().isEmpty()) {
                return state.withGroups(state.groups().with(name, null));
            }
            return put(
                    state,
                    group.next(
                            group.policy(),
                            group.revision(),
                            rolledOut ? null : group.previous(),
                            group.removing(),
                            status));
        }
    }

    private static Group lasting(ClusterState state, String name) {
        Group group = state.groups().get(name);
        if (group.removing()) {
            throw conflict(
                    "group '%s' is being removed; create it again afterwards.".formatted(name));
        }
        return group;
    }

    private static ClusterState put(ClusterState state, Group group) {
        return state.withGroups(state.groups().with(group.name(), group));
    }

    private static CommandException conflict(String message) {
        return new CommandException(ErrorCode.CONFLICT, message);
    }
}
