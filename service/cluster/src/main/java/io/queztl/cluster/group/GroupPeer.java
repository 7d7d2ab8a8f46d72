package io.queztl.cluster.group;

import io.queztl.api.VmDefinition;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/** What a member of the cluster does for the groups, at the request of another. */
public interface GroupPeer {
    /** Reports on members of groups that this node has or is to create, by their ids. */
    Map<String, Sighting> sightings(List<String> ids);

    /**
     * Sends another node the image and the kernel of a definition.
     *
     * @return the definition to run there
     * @throws CommandException if this node does not have the image
     */
    VmDefinition supply(String node, VmDefinition vm) throws IOException, InterruptedException;
}
