package io.queztl.store.network;

import io.queztl.api.resource.Ipv6Settings;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.devices.net.Cidr;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.PortNetwork;
import io.queztl.devices.net.Subnet;
import java.nio.file.Path;
import java.util.List;

/**
 * The folders in which the members of a node's networks meet. Ids are shortened, since socket paths
 * are limited.
 */
public record NetworkFolders(Path root) {
    private static final int SHORT_ID = 12;

    /** Those of a node. */
    public static NetworkFolders of(Home home) {
        return new NetworkFolders(RuntimeFolder.of(home).path().resolve("networks"));
    }

    /** The folder of a network. */
    public Path folder(NetworkInfo network) {
        return root.resolve(network.id().substring(0, SHORT_ID));
    }

    /** A network as its members know it; see {@link NamedNetwork#others}. */
    public NamedNetwork place(NetworkInfo network, List<Cidr> others) {
        return new NamedNetwork(
                network.name(),
                folder(network),
                Subnet.parse(network.subnet()),
                Subnet.address(network.gateway()),
                network.internal(),
                others,
                network.ipv6() instanceof Ipv6Settings ipv6 ? ipv6.parse() : null);
    }

    /** The network of a VM's published ports. */
    public NamedNetwork ports(String vmId) {
        return PortNetwork.in(root.resolve("p" + vmId.substring(0, SHORT_ID - 1)));
    }
}
