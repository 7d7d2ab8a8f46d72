package io.queztl.store.network;

import static io.queztl.base.CommandException.usage;

import io.queztl.api.resource.Ipv6Settings;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.Ipv6Subnet;
import io.queztl.devices.net.PortNetwork;
import io.queztl.devices.net.Subnet;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.store.vm.VmFile;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Checks the request for a new network, of a node or of a cluster, and fills in its defaults. */
public final class NetworkSettings {
    static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_. -]{0,62}(?<! )");

    /** Values of {@code --network} that have another meaning. */
    static final Set<String> RESERVED =
            Set.of(
                    "user",
                    "tap",
                    "passt",
                    "switch",
                    "none",
                    "bridge",
                    "default",
                    "host",
                    "container");

    private static final int ID_BYTES = 32;

    /** A gateway, a member, and the network and broadcast addresses. */
    private static final int MOST_BITS = 30;

    private static final int LEAST_BITS = 8;

    private NetworkSettings() {}

    /**
     * Returns the network that a request describes.
     *
     * @param existing networks whose names and subnets it must not have
     * @param cluster whether it spans a cluster
     * @throws CommandException if the request is invalid, or its name or subnet is in use
     */
    public static NetworkInfo of(
            NetworkRequest request, List<NetworkInfo> existing, boolean cluster) {
        return of(request, existing, cluster, 0);
    }

    /** Like the other, with the start of the search for a free local subnet. */
    static NetworkInfo of(
            NetworkRequest request, List<NetworkInfo> existing, boolean cluster, int start) {
        checkName(request.name());
        checkBridge(request, cluster);
        Subnet subnet = subnet(request.subnet(), existing, cluster, start);
        IntPredicate _ = AddressPool.of(request.labels()).within(subnet);
        byte[] id = new byte[ID_BYTES];
        new SecureRandom().nextBytes(id);
        NetworkInfo network =
                new NetworkInfo(
                        HexFormat.of().formatHex(id),
                        request.name(),
                        Instant.now(),
                        subnet.toString(),
                        Subnet.text(gateway(subnet, request.gateway())),
                        request.internal() || request.bridge() != null,
                        request.labels(),
                        cluster ? NetworkInfo.CLUSTER : null,
                        request.bridge(),
                        request.ipv6() instanceof Ipv6Settings ipv6 ? ipv6(ipv6, id) : null);
        checkUnique(network, existing);
        VmFile.checkSize(network, "the labels of the network");
        return network;
    }

    /**
     * Checks that a network shares no name, address or bridge with others.
     *
     * @throws CommandException if it does
     */
    public static void checkUnique(NetworkInfo network, Collection<NetworkInfo> existing) {
        if (existing.stream().anyMatch(other -> other.name().equals(network.name()))) {
            throw exists(network.name());
        }
        Subnet subnet = Subnet.parse(network.subnet());
        for (NetworkInfo other : existing) {
            if (subnet.overlaps(Subnet.parse(other.subnet()))) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "subnet %s overlaps network '%s' (%s); choose another subnet."
                                .formatted(subnet, other.name(), other.subnet()));
            }
            if (network.ipv6() instanceof Ipv6Settings own
                    && other.ipv6() instanceof Ipv6Settings theirs
                    && own.parse().block().overlaps(theirs.parse().block())) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "subnet %s overlaps network '%s' (%s); choose another subnet."
                                .formatted(own.subnet(), other.name(), theirs.subnet()));
            }
            if (network.bridge() != null && network.bridge().equals(other.bridge())) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "bridge '%s' belongs to network '%s'; choose another name."
                                .formatted(network.bridge(), other.name()));
            }
        }
    }

    static CommandException exists(String name) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "network '%s' already exists; choose another name.".formatted(name));
    }

    static void checkName(String name) {
        if (!NAME.matcher(name).matches()) {
            throw usage(
                    "invalid network name '%s'; use at most 63 letters, digits, '.', '_', '-' and inner spaces, starting with a letter or digit."
                            .formatted(name));
        }
        if (RESERVED.contains(name)) {
            throw usage("network name '%s' is reserved; choose another name.".formatted(name));
        }
    }

    private static void checkBridge(NetworkRequest request, boolean cluster) {
        String bridge = request.bridge();
        if (bridge == null) {
            return;
        }
        if (!cluster) {
            throw usage(
                    "a network with a bridge connects the nodes of a cluster; run 'queztl cluster init' first.");
        }
        if (!bridge.matches("[A-Za-z][A-Za-z0-9_-]{0,14}")) {
            throw usage(
                    "invalid bridge name '%s'; use at most 15 letters, digits, '_' and '-', starting with a letter."
                            .formatted(bridge));
        }
        if (request.gateway() != null) {
            throw usage("a network with a bridge has no gateway; leave the gateway out.");
        }
    }

    private static Subnet subnet(
            @Nullable String requested, List<NetworkInfo> existing, boolean cluster, int start) {
        if (requested == null) {
            List<Subnet> used = existing.stream().map(each -> Subnet.parse(each.subnet())).toList();
            Subnet free = cluster ? FreeSubnets.nextOfCluster(used) : FreeSubnets.next(used, start);
            if (free == null) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "no free subnet is left; specify a subnet, or delete unused networks with 'queztl network prune'.");
            }
            return free;
        }
        Subnet subnet = parsed(() -> Subnet.parse(requested), "subnet");
        if (subnet.bits() < LEAST_BITS || subnet.bits() > MOST_BITS) {
            throw usage(
                    "invalid subnet '%s': the prefix must have %d to %d bits."
                            .formatted(requested, LEAST_BITS, MOST_BITS));
        }
        // A wider one is harmless: it assigns addresses from its start.
        if (Subnet.parse(UserNetworkOptions.DEFAULT.subnet()).contains(subnet.base())) {
            throw usage(
                    "invalid subnet '%s': each VM has %s for itself; choose another subnet."
                            .formatted(requested, UserNetworkOptions.DEFAULT.subnet()));
        }
        if (cluster && subnet.overlaps(PortNetwork.SUBNET)) {
            throw usage(
                    "subnet %s overlaps %s, which a cluster uses for published ports; choose another subnet."
                            .formatted(subnet, PortNetwork.SUBNET));
        }
        return subnet;
    }

    /** The default subnet is a unique local one (RFC 4193), with 40 bits of the network's id. */
    private static Ipv6Settings ipv6(Ipv6Settings request, byte[] id) {
        long random = 0xfdL << 56 | ByteBuffer.wrap(id).getLong() >>> 24 << 16;
        String subnet =
                Objects.requireNonNullElse(request.subnet(), new IpAddress(random, 0) + "/64");
        Ipv6Subnet parsed =
                parsed(
                        new Ipv6Settings(subnet, request.gateway(), request.range())::parse,
                        "IPv6 settings");
        return new Ipv6Settings(
                parsed.block().text(),
                parsed.gateway().text(),
                request.range() == null ? null : parsed.range().text());
    }

    private static int gateway(Subnet subnet, @Nullable String requested) {
        if (requested == null) {
            return subnet.base() + 1;
        }
        int gateway = parsed(() -> Subnet.address(requested), "gateway");
        if (!subnet.hosts(gateway)) {
            throw usage(
                    "invalid gateway: %s is not a host address of %s."
                            .formatted(requested, subnet));
        }
        return gateway;
    }

    private static <T> T parsed(Supplier<T> reading, String setting) {
        try {
            return reading.get();
        } catch (IllegalArgumentException e) {
            throw usage("invalid %s: %s.".formatted(setting, e.getMessage()));
        }
    }
}
