package io.queztl.runner.anchor;

import io.queztl.base.Secret;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.devices.net.migration.RelayTransport;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;

/** Relays over TLS 1.3, with the key of the migration that left the anchor behind. */
final class TlsRelay implements RelayTransport {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    @Override
    public Streams connect(InetSocketAddress anchor, String key) throws IOException {
        return streams(tls(key).connect(anchor, TIMEOUT));
    }

    @Override
    public Streams accept(Socket socket, String key) throws IOException {
        return streams(tls(key).accept(socket, TIMEOUT));
    }

    private static MutualTls tls(String key) throws IOException {
        try {
            return MutualTls.shared(Identity.decode(Secret.of(key)));
        } catch (IllegalArgumentException e) {
            throw new IOException("the anchor's key is invalid", e);
        }
    }

    private static Streams streams(TlsConnection connection) {
        return new Streams(connection.tcp(), connection.in(), connection.out());
    }
}
