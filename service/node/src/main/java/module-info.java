import org.jspecify.annotations.NullMarked;

/** The service layer, which manages runners from outside. */
@NullMarked
module io.queztl.node {
    requires io.queztl.linux;
    requires io.queztl.images;
    requires io.queztl.devices;
    requires io.queztl.vmm;
    requires io.queztl.base;
    requires io.queztl.api;
    requires io.queztl.store;
    requires io.queztl.guests;
    requires java.net.http;

    exports io.queztl.node;
    exports io.queztl.node.appliance;
    exports io.queztl.node.link;
    exports io.queztl.node.migration;
    exports io.queztl.node.remote;
    exports io.queztl.node.serve;
    exports io.queztl.node.space;
}
