package io.queztl.docker.container;

import io.queztl.devices.net.user.PortForward;
import java.io.IOException;
import java.nio.channels.DatagramChannel;
import java.nio.channels.NetworkChannel;
import java.nio.channels.SocketChannel;
import java.util.BitSet;
import java.util.List;

/** Chooses the host's port where a client offers a range for one port: {@code -p 8000-8009:80}. */
final class PortRanges {
    /** Compose creates all replicas before it starts any, so their ports are still free then. */
    private final BitSet chosen = new BitSet();

    /**
     * A free port of the host, if possible one that no other container has been given.
     *
     * @param candidates the same forward for each port of the range
     */
    synchronized PortForward choose(List<PortForward> candidates) {
        for (int round = 0; round < 2; round++) {
            for (PortForward each : candidates) {
                if (!chosen.get(each.host().getPort()) && isFree(each)) {
                    chosen.set(each.host().getPort());
                    return each;
                }
            }
            candidates.forEach(each -> chosen.clear(each.host().getPort()));
        }
        return candidates.getFirst(); // it may be free by the time that the container starts
    }

    private static boolean isFree(PortForward port) {
        try (NetworkChannel channel = port.udp() ? DatagramChannel.open() : SocketChannel.open()) {
            channel.bind(port.host());
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}
