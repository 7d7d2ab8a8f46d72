import org.jspecify.annotations.NullMarked;

/** The Node interface, VM definitions, and the messages between a node and its runners. */
@NullMarked
module io.queztl.api {
    requires io.queztl.linux;
    requires transitive io.queztl.images;
    requires transitive io.queztl.devices;
    requires transitive io.queztl.vmm;
    requires transitive io.queztl.base;
    requires java.management;
    requires org.apache.commons.io;

    exports io.queztl.api;
    exports io.queztl.api.access;
    exports io.queztl.api.appliance;
    exports io.queztl.api.backup;
    exports io.queztl.api.cluster;
    exports io.queztl.api.control;
    exports io.queztl.api.migration;
    exports io.queztl.api.needs;
    exports io.queztl.api.request;
    exports io.queztl.api.resource;
    exports io.queztl.api.rpc;
    exports io.queztl.api.spec;
    exports io.queztl.api.task;
}
