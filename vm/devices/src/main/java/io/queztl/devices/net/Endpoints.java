package io.queztl.devices.net;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/** All named networks that a VM is in, by whichever interface: what it can ask for by name. */
public final class Endpoints {
    private final List<Endpoint> all = new CopyOnWriteArrayList<>();
    private volatile List<Integer> ports = List.of();

    /** Those that there are now. */
    public List<Endpoint> all() {
        return List.copyOf(all);
    }

    /** Adds one. */
    public void add(Endpoint endpoint) {
        all.add(endpoint);
        endpoint.publish(ports);
    }

    /** Tells the other VMs on which TCP ports of the host's 127.0.0.1 this one is published. */
    public void publish(List<PublishedPort> published) {
        ports =
                published.stream()
                        .filter(Endpoints::isOnLoopback)
                        .map(port -> port.host().getPort())
                        .toList();
        all.forEach(each -> each.publish(ports));
    }

    private static boolean isOnLoopback(PublishedPort port) {
        InetAddress address = port.host().getAddress();
        return !port.udp()
                && (address.isAnyLocalAddress() || address.equals(IpAddress.LOOPBACK_V4.inet()));
    }

    /** Whether a VM of this host, in one of the networks, publishes a TCP port. */
    public boolean isPublished(int port) {
        for (Endpoint each : all) {
            if (each.isPublished(port)) {
                return true;
            }
        }
        return false;
    }

    /** Takes one away. */
    public void remove(Endpoint endpoint) {
        boolean _ = all.remove(endpoint);
    }

    /** The addresses of the VMs with a name on any of the networks; empty if there are none. */
    public List<IpAddress> lookUp(String name) {
        List<IpAddress> found = new ArrayList<>();
        for (Endpoint each : all) {
            each.lookUp(name).forEach(address -> found.add(IpAddress.v4(address)));
            found.addAll(each.lookUpIpv6(name));
        }
        return found;
    }

    /** Whether an address is one of these networks'. */
    public boolean contains(IpAddress address) {
        for (Endpoint each : all) {
            if (each.network().contains(address)) {
                return true;
            }
        }
        return false;
    }

    /** Returns the name of the member with this address on any of the networks, or null. */
    public @Nullable String nameOf(IpAddress address) {
        for (Endpoint each : all) {
            String name = each.nameOf(address);
            if (name != null) {
                return name;
            }
        }
        return null;
    }
}
