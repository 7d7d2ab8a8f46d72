package io.queztl.guests.registry;

import io.queztl.linux.Log;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpConnectTimeoutException;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Reaches servers whose first address is dead. Java's HTTP client tries no other. */
final class OtherAddresses implements AutoCloseable {
    private static final int PROBE_MILLIS = 5_000;
    private static final int MAX_ADDRESSES = 16;

    private final Map<String, ProxyRelay> relays = new ConcurrentHashMap<>();

    /** Whether a request has failed before it had a connection. */
    static boolean isUnreachable(@Nullable Throwable failure) {
        return failure instanceof ConnectException
                || failure instanceof HttpConnectTimeoutException;
    }

    private static String server(URI uri, int port) {
        return uri.getHost() + ":" + port;
    }

    /**
     * Returns the relay to the address that {@link #find} has found; null for the first address.
     */
    @Nullable ProxyRelay relay(URI uri, int port) {
        return relays.get(server(uri, port));
    }

    /** Returns whether another address of a server accepts connections. */
    boolean find(URI uri, int port) {
        InetAddress[] all;
        try {
            all = InetAddress.getAllByName(uri.getHost());
        } catch (IOException e) {
            return false;
        }
        // Backwards, since the list begins with the family that has just failed.
        for (InetAddress each :
                Arrays.stream(all).skip(1).toList().reversed().stream()
                        .limit(MAX_ADDRESSES)
                        .toList()) {
            InetSocketAddress address = new InetSocketAddress(each, port);
            try (Socket probe = new Socket()) {
                probe.connect(address, PROBE_MILLIS);
                ProxyRelay relay = new ProxyRelay(address);
                if (relays.putIfAbsent(server(uri, port), relay) != null) {
                    relay.close();
                }
                return true;
            } catch (IOException e) {
                Log.debug(OtherAddresses.class, "a connection to " + address, e);
            }
        }
        return false;
    }

    @Override
    public void close() {
        relays.values().forEach(ProxyRelay::close);
    }
}
