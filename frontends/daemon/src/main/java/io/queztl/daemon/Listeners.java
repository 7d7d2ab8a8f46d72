package io.queztl.daemon;

import io.queztl.api.DaemonService;
import io.queztl.api.request.Limit;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.tls.PemKeys;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.SecureRequestCustomizer;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.util.ssl.SslContextFactory;
import org.jspecify.annotations.Nullable;

/** The daemon's TCP listener, opened only for {@code --listen} or {@code queztl web}. */
final class Listeners {
    private final Server server;
    private final HttpConfiguration http;
    private final DaemonService.Options options;
    private @Nullable ServerConnector tcp; // guarded by this

    Listeners(Server server, HttpConfiguration http, DaemonService.Options options) {
        this.server = server;
        this.http = http;
        this.options = options;
    }

    /**
     * The address of {@code --listen}; null without that option.
     *
     * @throws CommandException if it is invalid, or would expose the token on the network
     */
    static @Nullable InetSocketAddress address(DaemonService.Options options) {
        String text = options.address();
        if (text == null) {
            return null;
        }
        int colon = text.lastIndexOf(':');
        String port = text.substring(colon + 1);
        if (colon < 1 || !port.matches("[0-9]{1,5}") || Integer.parseInt(port) > 65_535) {
            throw usage("--listen takes HOST:PORT, not '%s'.".formatted(text));
        }
        String name = text.substring(0, colon).replaceFirst("^\\[(.*)]$", "$1");
        try {
            InetAddress host = InetAddress.getByName(name);
            if (!host.isLoopbackAddress() && options.certificate() == null) {
                throw usage(
                        "cannot listen on %s without TLS: the token would be sent in clear text; add"
                                        .formatted(text)
                                + " --tls, or --tls-cert and --tls-key, or listen on 127.0.0.1.");
            }
            return new InetSocketAddress(host, Integer.parseInt(port));
        } catch (UnknownHostException e) {
            throw usage("--listen: unknown host '%s'.".formatted(name));
        }
    }

    private static CommandException usage(String message) {
        return new CommandException(ErrorCode.INVALID_ARGUMENT, message);
    }

    /** Listens on an address, with TLS if there is a certificate. */
    synchronized void listen(InetSocketAddress address) throws IOException {
        Path certificate = options.certificate();
        HttpConfiguration own = new HttpConfiguration(http);
        // Clients check the certificate, perhaps by its fingerprint and not by a name.
        own.addCustomizer(new SecureRequestCustomizer(false));
        HttpConnectionFactory plain = new HttpConnectionFactory(own);
        ServerConnector connector;
        if (certificate == null) {
            connector = new ServerConnector(server, plain);
        } else {
            SslContextFactory.Server tls = new SslContextFactory.Server();
            tls.setKeyStore(PemKeys.read(certificate, options.key()));
            tls.setKeyStorePassword("");
            connector = new ServerConnector(server, tls, plain);
        }
        connector.setHost(address.getAddress().getHostAddress());
        connector.setPort(address.getPort());
        connector.setIdleTimeout(TimeUnit.SECONDS.toMillis(Limit.TCP_IDLE_SECONDS.value()));
        connector.setAcceptQueueSize(Limit.WAITING_CONNECTIONS.value());
        ConnectionGate.addTo(connector);
        server.addConnector(connector);
        try {
            connector.start();
            tcp = connector;
        } catch (IOException e) {
            server.removeConnector(connector);
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "the daemon cannot listen on %s: %s.".formatted(address, reason(e)),
                    e);
        } catch (Exception e) {
            throw new IOException(e);
        }
    }

    private static String reason(Throwable e) {
        return e.getCause() == null ? String.valueOf(e.getMessage()) : reason(e.getCause());
    }

    /** The URL of the web console. Opens a loopback listener if there is no listener yet. */
    synchronized String url() throws IOException {
        if (tcp == null) {
            listen(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        }
        ServerConnector connector = tcp;
        if (connector == null) {
            throw new IOException("the listener did not start");
        }
        InetAddress address = InetAddress.getByName(connector.getHost());
        // A wildcard listener is reachable from this host as localhost.
        String host = address.isAnyLocalAddress() ? "localhost" : address.getHostAddress();
        return "%s://%s:%d/"
                .formatted(
                        options.certificate() == null ? "http" : "https",
                        host.indexOf(':') < 0 ? host : "[" + host + "]",
                        connector.getLocalPort());
    }
}
