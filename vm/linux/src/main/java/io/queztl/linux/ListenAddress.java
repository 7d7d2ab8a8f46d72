package io.queztl.linux;

import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import org.jspecify.annotations.Nullable;

/** Where a node listens in order to be reached by its address. */
public final class ListenAddress {
    private ListenAddress() {}

    /**
     * Returns the address itself; or null, for all interfaces, if the node is behind NAT and lacks
     * it.
     */
    public static @Nullable InetAddress of(String host) throws IOException {
        InetAddress address = InetAddress.getByName(host);
        return address.isLoopbackAddress() || NetworkInterface.getByInetAddress(address) != null
                ? address
                : null;
    }
}
