package io.queztl.cluster.network;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.devices.net.user.PortForward;
import io.queztl.guests.oci.ImageStore;
import io.queztl.store.network.Reservation.Port;
import io.queztl.vmm.config.DeviceConfig;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/** Finds the ports that a VM or a group requests, and numbers for those that have none. */
final class PortChoice {
    /**
     * Free ports are chosen below Linux's ephemeral range, so that they stay free on every node.
     */
    private static final int FIRST_FREE_PORT = 20_000;

    private static final int FREE_PORTS = 10_000;
    private static final int PORT_ATTEMPTS = 8;

    private PortChoice() {}

    /** The ports of a spec, and with {@code -P} those that its image exposes. */
    static List<PortForward> requested(VmSpec spec, Home home) {
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        if (spec.guest() instanceof Guest.Image image && image.publishAll()) {
            ImageStore store = new ImageStore(CacheFolder.of(home), home, line -> {});
            ImageReference name = ImageReference.parse(image.image());
            ImageStore.Image found =
                    image.pull() == Guest.Pull.NEVER ? store.stored(name) : store.obtain(name);
            PublishedPorts.publishAll(devices, found.config().ports());
        }
        return PublishedPorts.of(devices);
    }

    /** Whether other numbers may avoid a failure. */
    static boolean mayRetry(List<Port> requests, CommandException failure, int attempt) {
        return failure.code() == ErrorCode.CONFLICT
                && attempt < PORT_ATTEMPTS
                && requests.stream().anyMatch(port -> port.port() == 0);
    }

    /** Gives each port with the number 0 one that nothing in the cluster has. */
    static List<Port> chosen(List<Port> requests, ClusterState state) {
        Set<Integer> taken = new HashSet<>();
        state.networks()
                .vms()
                .values()
                .forEach(vm -> vm.ports().forEach(port -> taken.add(port.port())));
        for (Group group : state.groups().all()) {
            group.networking().ports().forEach(port -> taken.add(port.port()));
        }
        requests.forEach(port -> taken.add(port.port()));
        int next = ThreadLocalRandom.current().nextInt(FREE_PORTS);
        int end = next + FREE_PORTS;
        List<Port> ports = new ArrayList<>();
        for (Port port : requests) {
            while (port.port() == 0
                    && next < end
                    && taken.contains(FIRST_FREE_PORT + next % FREE_PORTS)) {
                next++;
            }
            if (port.port() == 0 && next == end) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "cannot publish guest port %d: no port of the cluster's range is free; specify a host port."
                                .formatted(port.guestPort()));
            }
            ports.add(port.port() == 0 ? port.at(FIRST_FREE_PORT + next++ % FREE_PORTS) : port);
        }
        return ports;
    }
}
