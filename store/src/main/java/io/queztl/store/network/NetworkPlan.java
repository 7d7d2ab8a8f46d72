package io.queztl.store.network;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A member's copy of the cluster's networks ({@code docs/formats/networks.md}). The daemon writes
 * it; the link and the VMs' processes read it, so they work while the daemon is down.
 *
 * @param cluster the cluster's id
 * @param index of the cluster state from which it was made
 * @param self this node's name
 * @param timeScale what time limits are multiplied by
 * @param nodes by name
 * @param vms by id
 */
public record NetworkPlan(
        String cluster,
        long index,
        String self,
        double timeScale,
        Map<String, Node> nodes,
        List<NetworkInfo> networks,
        Map<String, Reservation> vms) {
    /**
     * A member.
     *
     * @param slot its number in {@link AddressBlocks} and among the addresses for published ports;
     *     null until it has one
     */
    public record Node(NodeAddress address, String fingerprint, @Nullable Integer slot) {}

    /** Copies the collections. */
    public NetworkPlan {
        nodes = Map.copyOf(nodes);
        networks = List.copyOf(networks);
        vms = Map.copyOf(vms);
    }

    /** Returns the file, which exists once the cluster has had a network or a published port. */
    public static Path file(Home home) {
        return DataFolder.of(home).resolve("networks").resolve("cluster.state");
    }

    /** Returns a node's plan, or null if it has none. */
    public static @Nullable NetworkPlan read(Home home) throws IOException {
        Path file = file(home);
        try {
            return Files.exists(file) ? VmFile.read(file, NetworkPlan.class) : null;
        } catch (NoSuchFileException e) {
            return null;
        }
    }

    /** Returns a text that changes whenever the file is replaced; null if there is no file. */
    public static @Nullable String stamp(Home home) throws IOException {
        try {
            BasicFileAttributes file = Files.readAttributes(file(home), BasicFileAttributes.class);
            return file.fileKey() + " " + file.size() + " " + file.lastModifiedTime();
        } catch (NoSuchFileException e) {
            return null;
        }
    }

    /** Durably replaces a node's plan. */
    public void write(Home home) throws IOException {
        DataFolder.createPrivate(DataFolder.of(home).resolve("networks"));
        VmFile.write(file(home), this);
    }

    /** Returns a copy with another index. */
    public NetworkPlan at(long other) {
        return new NetworkPlan(cluster, other, self, timeScale, nodes, networks, vms);
    }

    /** Returns this node's slot, or null if it has none. */
    public @Nullable Integer slot() {
        Node own = nodes.get(self);
        return own == null ? null : own.slot();
    }

    /** Whether there is work for a link. */
    public boolean needsLink() {
        return networks.stream().anyMatch(network -> network.bridge() == null)
                || vms.values().stream().anyMatch(vm -> !vm.ports().isEmpty());
    }
}
