package io.queztl.cluster.state;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The section of the state that holds the groups of VMs. Immutable.
 *
 * @param named the groups by name
 */
public record Groups(Map<String, Group> named) {
    /** The section before its first change. */
    public static final Groups NONE = new Groups(Map.of());

    /** Copies the map. */
    public Groups {
        named = Map.copyOf(named);
    }

    /**
     * Returns a group.
     *
     * @throws CommandException if there is none of that name
     */
    public Group get(String name) {
        Group group = named.get(name);
        if (group == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no group '%s'; 'queztl group ls' lists the groups.".formatted(name));
        }
        return group;
    }

    /** Returns the groups, sorted by name. */
    public List<Group> all() {
        return List.copyOf(new TreeMap<>(named).values());
    }

    /** Returns the group that has a VM as a member, or null. */
    public @Nullable Group groupOf(String vmId) {
        for (Group group : named.values()) {
            if (group.status().members().containsKey(vmId)) {
                return group;
            }
        }
        return null;
    }

    /** Returns a copy in which a group is added or replaced; null removes it. */
    Groups with(String name, @Nullable Group group) {
        return new Groups(ClusterState.with(named, name, group));
    }
}
