import org.jspecify.annotations.NullMarked;

/** What VMs boot: OCI images, registries, kernels, the stock guest and Debian. */
@NullMarked
module io.queztl.guests {
    requires io.queztl.linux;
    requires io.queztl.images;
    requires io.queztl.devices;
    requires io.queztl.vmm;
    requires io.queztl.base;
    requires io.queztl.api;
    requires io.queztl.store;
    requires org.apache.commons.compress;
    requires org.tukaani.xz;
    requires aircompressor.v3;
    requires java.net.http;
    requires java.xml;

    exports io.queztl.guests.debian;
    exports io.queztl.guests.distro;
    exports io.queztl.guests.foreign;
    exports io.queztl.guests.identity;
    exports io.queztl.guests.kernel;
    exports io.queztl.guests.mirror;
    exports io.queztl.guests.oci;
    exports io.queztl.guests.offline;
    exports io.queztl.guests.registry;
    exports io.queztl.guests.stock;
}
