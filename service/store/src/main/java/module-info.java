import org.jspecify.annotations.NullMarked;

/** The files of VMs, snapshots, networks, volumes and pools. */
@NullMarked
module io.queztl.store {
    requires io.queztl.linux;
    requires io.queztl.images;
    requires io.queztl.devices;
    requires io.queztl.vmm;
    requires io.queztl.base;
    requires io.queztl.api;
    requires aircompressor.v3;

    exports io.queztl.store.access;
    exports io.queztl.store.backup;
    exports io.queztl.store.checkpoint;
    exports io.queztl.store.cluster;
    exports io.queztl.store.journal;
    exports io.queztl.store.network;
    exports io.queztl.store.pool;
    exports io.queztl.store.snapshot;
    exports io.queztl.store.transfer;
    exports io.queztl.store.vm;
    exports io.queztl.store.volume;
}
