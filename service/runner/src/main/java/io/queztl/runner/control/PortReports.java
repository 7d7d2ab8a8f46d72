package io.queztl.runner.control;

import io.queztl.api.spec.PublishedPorts;
import io.queztl.devices.net.PublishedPort;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.VmConfig;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Describes the host ports that a built VM has published. */
public final class PortReports {
    private PortReports() {}

    /** Returns the ports in the format of {@code docker ps}; null if there are none. */
    static @Nullable List<String> list(VirtualMachine vm) {
        List<String> ports = new ArrayList<>();
        for (PublishedPort port : published(vm)) {
            ports.add(port.text());
        }
        return ports.isEmpty() ? null : ports;
    }

    /** Prints the host port that was chosen for each request for any free port. */
    public static void printChosen(VmConfig config, VirtualMachine vm, PrintStream err) {
        List<PortForward> requested = PublishedPorts.of(config.devices());
        if (requested.isEmpty()) {
            return;
        }
        List<PublishedPort> published = published(vm);
        for (PortForward request : requested) {
            PublishedPort port = take(published, request);
            if (port != null && request.host().getPort() == 0) {
                err.printf(
                        "queztl: port %d%s of the guest is %s.%n",
                        port.guestPort(), port.udp() ? "/udp" : "", port.address());
            }
        }
    }

    private static @Nullable PublishedPort take(List<PublishedPort> ports, PortForward request) {
        for (int i = 0; i < ports.size(); i++) {
            if (ports.get(i).serves(request.udp(), request.host().getPort(), request.guestPort())) {
                return ports.remove(i);
            }
        }
        return null;
    }

    private static List<PublishedPort> published(VirtualMachine vm) {
        List<PublishedPort> ports = new ArrayList<>();
        for (VirtioNet card : vm.devices(VirtioNet.class)) {
            ports.addAll(card.published());
        }
        ports.addAll(vm.networks().clusterPorts());
        return ports;
    }
}
