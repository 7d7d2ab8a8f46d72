import org.jspecify.annotations.NullMarked;

/** One VM over several nodes: distributed shared memory, and the nodes' vCPUs. */
@NullMarked
module io.queztl.dsm {
    requires static transitive org.jspecify;
    requires transitive io.queztl.machine;
    requires io.queztl.linux;
    requires io.queztl.vmm;

    exports io.queztl.dsm;
    exports io.queztl.dsm.memory;
    exports io.queztl.dsm.transport;
}
