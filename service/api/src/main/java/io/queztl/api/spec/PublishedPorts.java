package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.devices.net.PublishedPort;
import io.queztl.devices.net.user.PortForward;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.NetConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Host ports that are forwarded to a guest through its first user-mode interface. */
public final class PublishedPorts {
    /** The syntax of an image's exposed ports; SCTP is not forwarded. */
    private static final String EXPOSED = "[0-9-]+(/(tcp|udp))?";

    private PublishedPorts() {}

    /**
     * Parses ports in {@link PortForward#SYNTAX}.
     *
     * @throws CommandException if the syntax is wrong
     */
    public static List<PortForward> parse(List<String> ports) {
        try {
            return ports.stream().flatMap(port -> PortForward.parseAll(port).stream()).toList();
        } catch (IllegalArgumentException e) {
            throw new CommandException(ErrorCode.INVALID_ARGUMENT, "--publish: " + e.getMessage());
        }
    }

    /**
     * Replaces the ports of the first user-mode interface.
     *
     * @throws CommandException if there are ports, but no such interface
     */
    public static void publish(List<? super NetConfig> devices, List<PortForward> ports) {
        if (ports.isEmpty()) {
            return;
        }
        for (int i = 0; i < devices.size(); i++) {
            if (devices.get(i) instanceof NetConfig net
                    && net.link() instanceof NetConfig.UserLink) {
                devices.set(i, net.forwarding(ports));
                return;
            }
        }
        throw new CommandException(
                ErrorCode.INVALID_ARGUMENT,
                "--publish needs a user-mode interface; add --net user.");
    }

    /**
     * Also publishes an image's exposed ports that are not published yet, each at a free port.
     *
     * @param exposed such as {@code 80/tcp}
     */
    public static void publishAll(List<? super NetConfig> devices, List<String> exposed) {
        List<PortForward> ports = new ArrayList<>(of(devices));
        List<Integer> named = ports.stream().map(PortForward::guestPort).toList();
        for (String port : exposed) {
            if (port.matches(EXPOSED)) {
                List<PortForward> more = parse(List.of(port));
                if (more.stream().noneMatch(forward -> named.contains(forward.guestPort()))) {
                    ports.addAll(more);
                }
            }
        }
        publish(devices, ports);
    }

    /**
     * Returns devices whose first user-mode interface has further ports.
     *
     * @throws CommandException if there is no such interface, or a port is published already
     */
    public static List<DeviceConfig> with(List<DeviceConfig> devices, List<PortForward> ports) {
        List<PortForward> published = of(devices);
        for (PortForward port : ports) {
            if (published.stream()
                    .anyMatch(other ->
                            matches(port, other)
                                    || port.udp() == other.udp()
                                            && port.host().getPort() != 0
                                            && port.host().equals(other.host()))) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "cannot publish %s: the VM has that port already; unpublish it first."
                                .formatted(port));
            }
        }
        List<DeviceConfig> all = new ArrayList<>(devices);
        for (int i = 0; i < all.size(); i++) {
            if (all.get(i) instanceof NetConfig net && net.link() instanceof NetConfig.UserLink) {
                all.set(
                        i,
                        net.forwarding(
                                Stream.concat(forwards(net).stream(), ports.stream()).toList()));
                return all;
            }
        }
        throw CommandException.usage("--publish needs a user-mode interface; add --add-net user.");
    }

    /** Returns devices without the ports that {@linkplain #matches match} one of these. */
    public static List<DeviceConfig> without(
            List<DeviceConfig> devices, List<PortForward> patterns) {
        Predicate<PortForward> stays =
                port -> patterns.stream().noneMatch(each -> matches(each, port));
        return devices.stream()
                .map(device ->
                        device instanceof NetConfig net
                                ? net.forwarding(forwards(net).stream().filter(stays).toList())
                                : device)
                .toList();
    }

    /** Whether a port has the numbers of a pattern, whose host port may be 0 for any. */
    public static boolean matches(PortForward pattern, PortForward port) {
        return new PublishedPort(port.udp(), port.host(), port.guestPort())
                .serves(pattern.udp(), pattern.host().getPort(), pattern.guestPort());
    }

    /** The ports of all interfaces. */
    public static List<PortForward> of(List<? super NetConfig> devices) {
        List<PortForward> ports = new ArrayList<>();
        for (Object device : devices) {
            if (device instanceof NetConfig net) {
                ports.addAll(forwards(net));
            }
        }
        return ports;
    }

    private static List<PortForward> forwards(NetConfig net) {
        return net.link() instanceof NetConfig.UserLink user
                ? user.options().forwards()
                : List.of();
    }
}
