import org.jspecify.annotations.NullMarked;

/** A daemon's part in a cluster: membership, shared state, placement and migration. */
@NullMarked
module io.queztl.cluster {
    requires io.queztl.linux;
    requires io.queztl.images;
    requires io.queztl.devices;
    requires io.queztl.vmm;
    requires io.queztl.base;
    requires transitive io.queztl.api;
    requires io.queztl.store;
    requires io.queztl.guests;
    requires transitive io.queztl.node;
    requires io.queztl.ratis;
    requires java.logging;

    // Services and their records are reached by reflection, so their packages must be exported.
    exports io.queztl.cluster;
    exports io.queztl.cluster.access;
    exports io.queztl.cluster.backup;
    exports io.queztl.cluster.checkpoint;
    exports io.queztl.cluster.content;
    exports io.queztl.cluster.failover;
    exports io.queztl.cluster.gpu;
    exports io.queztl.cluster.group;
    exports io.queztl.cluster.member;
    exports io.queztl.cluster.migration;
    exports io.queztl.cluster.network;
    exports io.queztl.cluster.peer;
    exports io.queztl.cluster.raft;
    exports io.queztl.cluster.replica;
    exports io.queztl.cluster.scheduler;
    exports io.queztl.cluster.state;
    exports io.queztl.cluster.view;
}
