package io.queztl.api;

import io.queztl.api.cluster.GroupInfo;
import io.queztl.api.cluster.GroupPolicy;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/**
 * The groups of a cluster: VMs of one definition, whose number follows their load. A change returns
 * when it is committed; the cluster then carries it out, whatever becomes of the caller.
 *
 * <p>All methods are thread-safe, and report failures as {@link CommandException}. A {@code
 * progress} parameter receives lines about slow steps.
 */
public interface GroupService {
    /**
     * Creates a group.
     *
     * @param members an OCI image's VM without a name; its published ports and fixed addresses
     *     become the group's
     */
    GroupInfo create(
            String name, GroupPolicy policy, VmDefinition members, Consumer<String> progress)
            throws IOException, InterruptedException;

    /** Lists the groups by name; also without a quorum. */
    List<GroupInfo> list() throws InterruptedException;

    /** Returns the state of a group that must exist. */
    GroupInfo get(String name) throws InterruptedException;

    /** Returns the definition of a group's latest revision, without published ports. */
    VmDefinition definition(String name) throws InterruptedException;

    /** Changes a group's bounds, its target or its time limits. */
    GroupInfo scale(String name, GroupPolicy.Patch patch) throws InterruptedException;

    /**
     * Begins to replace all members, even if the definition is the same.
     *
     * @param members has the group's networks, and no published ports
     */
    GroupInfo update(String name, VmDefinition members, Consumer<String> progress)
            throws IOException, InterruptedException;

    /** Begins to delete a group with its members and their disks. */
    void remove(String name) throws InterruptedException;
}
