import io.queztl.api.DaemonService;
import io.queztl.daemon.Daemon;
import org.jspecify.annotations.NullMarked;

/** The daemon: HTTP API, web console, and who starts VMs again. */
@NullMarked
module io.queztl.daemon {
    requires static transitive org.jspecify;
    requires transitive io.queztl.server;
    requires io.queztl.devices;
    requires io.queztl.images;
    requires io.queztl.linux;
    requires org.apache.commons.compress;
    requires io.queztl.vmm;
    requires java.logging;
    requires io.prometheus.metrics.config;
    requires io.prometheus.metrics.model;
    requires io.prometheus.writer.text;
    requires org.apache.sshd.osgi;
    requires org.eclipse.jetty.server;
    requires org.eclipse.jetty.unixdomain.server;
    requires org.eclipse.jetty.websocket.server;

    // Jetty calls the methods of a WebSocket endpoint through a public lookup, which a qualified
    // export does not satisfy.
    exports io.queztl.daemon;

    provides DaemonService with
            Daemon;
}
