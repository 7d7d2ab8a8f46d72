package io.queztl.api;

import java.util.List;

/**
 * Devices and ports to add to a VM or to remove from it, as the options of {@code queztl update}
 * name them ({@code docs/use/changes.md}). The VM's node resolves them, so paths are absolute.
 *
 * @param disks to add, as for {@code --disk}; to remove, a serial number, file name or location
 * @param volumes to add, as for {@code --volume}; to remove, the path in the guest or a name
 * @param networks interfaces to add, as for {@code --net}; to remove, a network, kind, TAP name,
 *     MAC address or index
 * @param ports as for {@code --publish}
 */
public record DeviceSet(
        List<String> disks, List<String> volumes, List<String> networks, List<String> ports) {
    /** The empty set. */
    public static final DeviceSet NONE = new DeviceSet(List.of(), List.of(), List.of(), List.of());

    /** Copies the lists. */
    public DeviceSet {
        disks = List.copyOf(disks);
        volumes = List.copyOf(volumes);
        networks = List.copyOf(networks);
        ports = List.copyOf(ports);
    }

    /** Returns a copy with these disks. */
    public DeviceSet withDisks(String... others) {
        return new DeviceSet(List.of(others), volumes, networks, ports);
    }

    /** Returns a copy with these volumes. */
    public DeviceSet withVolumes(String... others) {
        return new DeviceSet(disks, List.of(others), networks, ports);
    }

    /** Returns a copy with these interfaces. */
    public DeviceSet withNetworks(String... others) {
        return new DeviceSet(disks, volumes, List.of(others), ports);
    }

    /** Returns a copy with these ports. */
    public DeviceSet withPorts(String... others) {
        return new DeviceSet(disks, volumes, networks, List.of(others));
    }

    /** Whether it names nothing. */
    public boolean isEmpty() {
        return disks.isEmpty() && volumes.isEmpty() && networks.isEmpty() && ports.isEmpty();
    }
}
