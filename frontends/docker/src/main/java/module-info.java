import org.jspecify.annotations.NullMarked;

/** Docker's API and the Dockerfile builder, as a front end of a node. */
@NullMarked
module io.queztl.docker {
    requires io.queztl.linux;
    requires io.queztl.images;
    requires io.queztl.devices;
    requires io.queztl.vmm;
    requires io.queztl.base;
    requires io.queztl.api;
    requires io.queztl.store;
    requires io.queztl.guests;
    requires io.queztl.node;
    requires io.queztl.ratis;
    requires org.apache.commons.compress;
    requires org.apache.sshd.osgi;
    requires java.logging;

    exports io.queztl.docker;
    exports io.queztl.docker.cluster;
}
