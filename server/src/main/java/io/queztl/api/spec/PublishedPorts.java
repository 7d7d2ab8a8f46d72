package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.devices.net.PublishedPort;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Ports of the host that lead to ports of a guest, by its first interface of user mode. */
public final class PublishedPorts {
    /** Ports as an image names them; SCTP is not forwarded. */
    private static final String EXPOSED = "[0-9-]+(/(tcp|udp))?";

    private PublishedPorts() {}

    /**
     * Reads ports as {@link PortForward#SYNTAX} has them.
     *
     * @throws CommandException if one is written differently
     */
    public static List<PortForward> parse(List<String> ports) {
        try {
            return ports.stream().flatMap(port -> PortForward.parseAll(port).stream()).toList();
        } catch (IllegalArgumentException e) {
            throw new CommandException(ErrorCode.INVALID_ARGUMENT, "--publish: " + e.getMessage());
        }
    }

    /**
     * Gives the ports to the first interface of user mode, in place of those that it had.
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
                "--publish needs an interface of user mode; add --net user.");
    }

    /**
     * The same with the ports of an image that are not published yet, each at any free one.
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

    /** The ports of the host that lead to a VM, as {@code docker ps} has them; null if none do. */
    public static @Nullable List<String> shown(VirtualMachine vm) {
        List<String> ports = new ArrayList<>();
        for (VirtioNet card : vm.devices(VirtioNet.class)) {
            for (PublishedPort port : card.published()) {
                ports.add(
                        "%s->%d/%s"
                                .formatted(
                                        address(port),
                                        port.guestPort(),
                                        port.udp() ? "udp" : "tcp"));
            }
        }
        return ports.isEmpty() ? null : ports;
    }

    private static String address(PublishedPort port) {
        String address =
                port.host().getAddress().getHostAddress().replaceFirst("(^|:)(0(:|$)){2,}", "::");
        return "%s:%d"
                .formatted(
                        address.indexOf(':') < 0 ? address : "[" + address + "]",
                        port.host().getPort());
    }

    /** Says which ports of the host were chosen, where that was left open. */
    public static void tellChosen(VmConfig config, VirtualMachine vm, PrintStream err) {
        List<PortForward> asked = of(config.devices());
        if (asked.isEmpty()) {
            return;
        }
        List<PublishedPort> published =
                vm.devices(VirtioNet.class).stream().flatMap(n -> n.published().stream()).toList();
        for (int i = 0; i < asked.size(); i++) {
            if (asked.get(i).host().getPort() == 0) {
                PublishedPort port = published.get(i);
                err.printf(
                        "queztl: port %d%s of the guest is %s.%n",
                        port.guestPort(), port.udp() ? "/udp" : "", address(port));
            }
        }
    }
}
