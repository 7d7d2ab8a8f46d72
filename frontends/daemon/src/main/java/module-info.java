import io.queztl.api.DaemonService;
import io.queztl.daemon.Daemon;
import org.jspecify.annotations.NullMarked;

/** The daemon: REST API, web console, Docker's API, and restarts of VMs. */
@NullMarked
module io.queztl.daemon {
    requires static transitive org.jspecify;
    requires io.queztl.linux;
    requires io.queztl.images;
    requires io.queztl.vmm;
    requires io.queztl.base;
    requires io.queztl.api;
    requires io.queztl.store;
    requires io.queztl.guests;
    requires io.queztl.node;
    requires io.queztl.docker;
    requires io.queztl.cluster;
    requires java.logging;
    requires io.prometheus.metrics.config;
    requires io.prometheus.metrics.model;
    requires io.prometheus.writer.text;
    requires org.eclipse.jetty.server;
    requires org.eclipse.jetty.unixdomain.server;
    requires org.eclipse.jetty.websocket.server;

    // Jetty calls the methods of a WebSocket endpoint through a public lookup, which a qualified
    // export does not satisfy.
    exports io.queztl.daemon;

    provides DaemonService with
            Daemon;
}
