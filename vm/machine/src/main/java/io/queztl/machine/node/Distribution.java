package io.queztl.machine.node;

import io.queztl.linux.HostFile;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/** The other nodes of a distributed VM, as the machine on the first node controls them. */
public interface Distribution {
    /**
     * Sends each node its share of what RAM holds now, and makes the memory shared.
     *
     * @param lost receives the reason once the VM has lost a node
     * @throws IOException if a node is lost already
     */
    void start(Consumer<String> lost) throws IOException;

    /** Writes all RAM of the paused VM into an empty file. */
    void copyMemory(HostFile file) throws IOException;

    /** Returns what each node has done; its hot pages are those of the last {@code nanos}. */
    List<NodeActivity> activity(long nanos) throws IOException;
}
