package io.queztl.store.network;

import io.queztl.devices.net.Subnet;
import java.net.Inet4Address;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Chooses a subnet for a network that is created without one. */
final class FreeSubnets {
    private static final Subnet POOL = Subnet.parse("10.89.0.0/16");
    private static final int BITS = 24;

    /** Apart from the other, since a node may have networks before it joins. */
    private static final Subnet CLUSTER_POOL = Subnet.parse("10.92.0.0/14");

    private static final int CLUSTER_BITS = 21;

    private FreeSubnets() {}

    /**
     * The first subnet that is neither in {@code used} nor one of the host's own networks, whose
     * machines its members could not reach; null if there is none.
     *
     * @param start any number; selects where the search begins
     */
    static @Nullable Subnet next(List<Subnet> used, int start) {
        return next(POOL, BITS, used, start);
    }

    /** Like {@link #next(List, int)}, for a network that spans a cluster. */
    static @Nullable Subnet nextOfCluster(List<Subnet> used) {
        return next(CLUSTER_POOL, CLUSTER_BITS, used, 0);
    }

    private static @Nullable Subnet next(Subnet pool, int bits, List<Subnet> used, int start) {
        List<Subnet> taken = new ArrayList<>(used);
        taken.addAll(ofHost());
        int step = 1 << 32 - bits;
        int count = 1 << bits - pool.bits();
        for (int i = 0; i < count; i++) {
            Subnet subnet = new Subnet(pool.base() + Math.floorMod(start + i, count) * step, bits);
            if (taken.stream().noneMatch(subnet::overlaps)) {
                return subnet;
            }
        }
        return null;
    }

    private static List<Subnet> ofHost() {
        List<Subnet> found = new ArrayList<>();
        try {
            for (NetworkInterface each : NetworkInterface.networkInterfaces().toList()) {
                for (InterfaceAddress address : each.getInterfaceAddresses()) {
                    int bits = address.getNetworkPrefixLength();
                    if (address.getAddress() instanceof Inet4Address v4 && bits > 0) {
                        found.add(new Subnet(ByteBuffer.wrap(v4.getAddress()).getInt(), bits));
                    }
                }
            }
        } catch (SocketException e) {
            // The host's networks are unknown, so none can be avoided.
        }
        return found;
    }
}
