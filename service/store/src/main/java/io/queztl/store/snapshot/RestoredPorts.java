package io.queztl.store.snapshot;

import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.devices.net.user.PortForward;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.DatagramChannel;
import java.nio.channels.NetworkChannel;
import java.nio.channels.ServerSocketChannel;
import java.util.ArrayList;
import java.util.List;

/** Chooses the host ports of a VM that resumes from a snapshot. */
final class RestoredPorts {
    private RestoredPorts() {}

    /**
     * Publishes the requested ports in place of the saved ones for the same guest ports. The other
     * saved ports keep their host port if it is available, and get any free one otherwise.
     */
    static VmSpec choose(VmSpec saved, List<PortForward> requested) {
        List<DeviceConfig> devices = new ArrayList<>();
        List<PortForward> unplaced = requested;
        for (DeviceConfig device : saved.devices()) {
            if (device instanceof NetConfig net && net.link() instanceof NetConfig.UserLink user) {
                List<PortForward> ports = new ArrayList<>(unplaced);
                unplaced = List.of();
                for (PortForward port : user.options().forwards()) {
                    if (!hasGuestPort(requested, port)) {
                        ports.add(isAvailable(port, requested) ? port : anyHostPort(port));
                    }
                }
                devices.add(net.forwarding(ports));
            } else {
                devices.add(device);
            }
        }
        PublishedPorts.publish(devices, unplaced); // fails: there is no user-mode interface
        return saved.with(saved.name(), saved.guest(), devices);
    }

    /**
     * Gives the ports of an interface that may use any host port the ones that they had before.
     *
     * @param previous the ports of the VM's last run; those that are used are removed
     * @param all also publish the previous ports that the interface does not name
     */
    static NetConfig keep(NetConfig net, List<PortForward> previous, boolean all) {
        if (!(net.link() instanceof NetConfig.UserLink user)) {
            return net;
        }
        List<PortForward> ports = new ArrayList<>();
        for (PortForward port : user.options().forwards()) {
            PortForward before = takeMatch(previous, port);
            ports.add(port.host().getPort() == 0 && isAvailable(before, ports) ? before : port);
        }
        while (all && !previous.isEmpty()) {
            PortForward port = previous.removeFirst();
            if (!hasGuestPort(ports, port)) {
                ports.add(isAvailable(port, ports) ? port : anyHostPort(port));
            }
        }
        return net.forwarding(ports);
    }

    private static PortForward takeMatch(List<PortForward> previous, PortForward port) {
        for (int i = 0; i < previous.size(); i++) {
            PortForward other = previous.get(i);
            if (sameGuestPort(port, other)
                    && port.host().getAddress().equals(other.host().getAddress())) {
                return previous.remove(i);
            }
        }
        return port;
    }

    /** Returns the same forward from any free port of the same host address. */
    static PortForward anyHostPort(PortForward port) {
        InetSocketAddress any = new InetSocketAddress(port.host().getAddress(), 0);
        return new PortForward(port.udp(), any, port.guestPort());
    }

    private static boolean hasGuestPort(List<PortForward> ports, PortForward port) {
        for (PortForward other : ports) {
            if (sameGuestPort(port, other)) {
                return true;
            }
        }
        return false;
    }

    private static boolean sameGuestPort(PortForward one, PortForward other) {
        return one.udp() == other.udp() && one.guestPort() == other.guestPort();
    }

    private static boolean isAvailable(PortForward port, List<PortForward> reserved) {
        if (port.host().getPort() == 0) {
            return true;
        }
        for (PortForward other : reserved) {
            if (other.udp() == port.udp() && other.host().getPort() == port.host().getPort()) {
                return false;
            }
        }
        try (NetworkChannel probe =
                port.udp() ? DatagramChannel.open() : ServerSocketChannel.open()) {
            probe.bind(port.host());
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}
