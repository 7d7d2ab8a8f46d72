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
import java.util.stream.Collectors;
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
 * @param groups by id
 */
public record NetworkPlan(
        String cluster,
        long index,
        String self,
        double timeScale,
        Map<String, Node> nodes,
        List<NetworkInfo> networks,
        Map<String, Reservation> vms,
        Map<String, Group> groups) {
    /**
     * A member.
     *
     * @param slot its number in {@link AddressBlocks} and among the addresses for published ports;
     *     null until it has one
     */
    public record Node(NodeAddress address, String fingerprint, @Nullable Integer slot) {}

    /** Whether a group's member gets new connections. */
    public enum Phase {
        /** Not yet. */
        STARTING,
        /** It does. */
        SERVING,
        /** Never again. */
        DRAINING
    }

    /**
     * A group of VMs behind common addresses and ports.
     *
     * @param members by the VM's id
     */
    public record Group(String name, Reservation networking, Map<String, Phase> members) {
        /** Copies the map. */
        public Group {
            members = Map.copyOf(members);
        }
    }

    /** Copies the collections. */
    public NetworkPlan {
        nodes = Map.copyOf(nodes);
        networks = List.copyOf(networks);
        vms = Map.copyOf(vms);
        groups = Map.copyOf(groups);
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
        return stamp(file(home));
    }

    /** Like {@link #stamp(Home)}, for a caller that polls the {@link #file}. */
    public static @Nullable String stamp(Path plan) throws IOException {
        try {
            BasicFileAttributes file = Files.readAttributes(plan, BasicFileAttributes.class);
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
        return new NetworkPlan(cluster, other, self, timeScale, nodes, networks, vms, groups);
    }

    /** Returns this node's slot, or null if it has none. */
    public @Nullable Integer slot() {
        Node own = nodes.get(self);
        return own == null ? null : own.slot();
    }

    /** Returns the nodes' addresses by name. */
    public Map<String, NodeAddress> addresses() {
        return nodes.entrySet().stream()
                .collect(Collectors.toMap(Map.Entry::getKey, node -> node.getValue().address()));
    }

    /** Whether a VM is a member of a group. */
    public boolean isBalanced(String vmId) {
        return groups.values().stream().anyMatch(group -> group.members().containsKey(vmId));
    }

    /** Whether there is work for a link. */
    public boolean needsLink() {
        return !groups.isEmpty()
                || networks.stream().anyMatch(network -> network.bridge() == null)
                || vms.values().stream().anyMatch(vm -> !vm.ports().isEmpty());
    }
}
