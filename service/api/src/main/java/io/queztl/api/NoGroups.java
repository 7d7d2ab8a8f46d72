package io.queztl.api;

import io.queztl.api.cluster.GroupInfo;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.List;
import java.util.function.Consumer;

/** The groups of a node that is in no cluster: there are none, and none can be created. */
public final class NoGroups implements GroupService {
    /** Creates the service; it has no state. */
    public NoGroups() {}

    private static CommandException notFound(String name) {
        return new CommandException(
                ErrorCode.NOT_FOUND,
                "there is no group '%s': this node is in no cluster.".formatted(name));
    }

    @Override
    public GroupInfo create(
            String name, GroupPolicy policy, VmDefinition members, Consumer<String> progress) {
        throw new CommandException(
                ErrorCode.CONFLICT,
                "a group needs a cluster, and this node is in none; run 'queztl cluster init', which needs no other node.");
    }

    @Override
    public List<GroupInfo> list() {
        return List.of();
    }

    @Override
    public GroupInfo get(String name) {
        throw notFound(name);
    }

    @Override
    public VmDefinition definition(String name) {
        throw notFound(name);
    }

    @Override
    public GroupInfo scale(String name, GroupPolicy.Patch patch) {
        throw notFound(name);
    }

    @Override
    public GroupInfo update(String name, VmDefinition members, Consumer<String> progress) {
        throw notFound(name);
    }

    @Override
    public void remove(String name) {
        throw notFound(name);
    }
}
