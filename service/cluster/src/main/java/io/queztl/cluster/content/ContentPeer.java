package io.queztl.cluster.content;

import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.cluster.peer.Peers;
import io.queztl.store.transfer.Content;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The service by which a node receives unchanging files from other members. */
public interface ContentPeer extends Peers.Vital {
    /** Returns those of the files that the node lacks, each once. */
    List<Content> missing(List<Content> files) throws IOException;

    /**
     * Opens a {@link Download} for files that are named by their digests.
     *
     * @throws CommandException if the node has no room for them
     */
    VmStream receive(List<Content> files) throws IOException;

    /** Returns the name under which the node has a part; null if it lacks it. */
    @Nullable String find(GuestPart part) throws IOException;

    /**
     * Stores a part whose files the node has received, and returns its name. That is another name
     * if the part's own means something else on the node.
     *
     * @param files by their paths in the part's folder
     */
    String install(GuestPart part, Map<String, Content> files) throws IOException;

    /** Does nothing. A node that cannot read layered disks does not know this call. */
    void requireLayeredDisks();

    /** Returns the kernel that the node's guests boot unless they name one. */
    String defaultKernel();
}
