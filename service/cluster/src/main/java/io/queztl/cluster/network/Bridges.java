package io.queztl.cluster.network;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.NodeLog;
import io.queztl.store.network.NetworkPlan;
import java.io.IOException;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The kernel's bridges for guests on TAP, each joined to those of the other nodes by a VXLAN
 * interface (RFC 7348) that floods to every node and learns the stations. The interfaces outlive
 * the daemon; an alias marks them as this cluster's, and no others are changed. Thread-safe.
 */
final class Bridges {
    private static final String VXLAN_PORT = "4789";
    private static final String FLOOD = "00:00:00:00:00:00";

    /** The hexadecimal digits of a network's id that are its 24-bit VXLAN identifier. */
    private static final int VNI_DIGITS = 6;

    /** A failure is retried, and interfaces that were deleted are made again, this often. */
    private static final long RECHECK_NANOS = 30_000_000_000L;

    private final IpRoute ip;
    private final NodeLog log;

    /** Why a network has no bridge, by its id. */
    private final Map<String, String> failures = new HashMap<>();

    private @Nullable NetworkPlan applied;
    private long appliedAt;

    Bridges(Home home, NodeLog log) {
        ip = new IpRoute(home);
        this.log = log;
    }

    /** Creates and deletes interfaces as a plan says; failures are logged. */
    synchronized void follow(NetworkPlan plan) throws InterruptedException {
        if (applied == null
                || !bridged(plan).equals(bridged(applied))
                || !plan.nodes().equals(applied.nodes())
                || System.nanoTime() - appliedAt > RECHECK_NANOS) {
            apply(plan);
        }
    }

    /**
     * Follows a plan.
     *
     * @throws CommandException if the bridge of a network could not be set up
     */
    synchronized void require(NetworkPlan plan, NetworkInfo network) throws InterruptedException {
        apply(plan);
        String failure = failures.get(network.id());
        if (failure != null) {
            throw new CommandException(ErrorCode.HOST_FAILURE, failure);
        }
    }

    /** The interfaces of guests on a network's bridge. */
    synchronized List<String> guests(NetworkInfo network) throws IOException, InterruptedException {
        if (failures.containsKey(network.id())) {
            return List.of();
        }
        return ip.interfaces().stream()
                .filter(each ->
                        each.master().equals(network.bridge())
                                && !each.name().equals(tunnel(network)))
                .map(IpRoute.Interface::name)
                .toList();
    }

    /** Deletes the interfaces of a cluster that the node has left. */
    synchronized void removeAll() throws IOException, InterruptedException {
        if (applied != null && !bridged(applied).isEmpty()) {
            removeOthers(applied, List.of());
        }
    }

    private static List<NetworkInfo> bridged(NetworkPlan plan) {
        return plan.networks().stream().filter(network -> network.bridge() != null).toList();
    }

    private void apply(NetworkPlan plan) throws InterruptedException {
        List<NetworkInfo> wanted = bridged(plan);
        // At the start of a daemon, a network may have been removed while it was down.
        boolean had = applied == null ? ip.isInstalled() : !bridged(applied).isEmpty();
        applied = plan;
        appliedAt = System.nanoTime();
        try {
            if (had) {
                removeOthers(plan, wanted);
            }
        } catch (IOException e) {
            log.warn("cannot delete the bridge of a removed network: " + e.getMessage());
        }
        for (NetworkInfo network : wanted) {
            try {
                create(plan, network);
                failures.remove(network.id());
            } catch (IOException e) {
                String failure =
                        "node '%s' cannot set up bridge '%s': %s."
                                .formatted(plan.self(), network.bridge(), e.getMessage());
                if (!failure.equals(failures.put(network.id(), failure))) {
                    log.warn(failure);
                }
            }
        }
    }

    private static String aliasPrefix(NetworkPlan plan) {
        return "queztl:%s:".formatted(plan.cluster());
    }

    private static String tunnel(NetworkInfo network) {
        return "qzvx" + network.id().substring(0, VNI_DIGITS);
    }

    private void removeOthers(NetworkPlan plan, List<NetworkInfo> wanted)
            throws IOException, InterruptedException {
        String prefix = aliasPrefix(plan);
        for (IpRoute.Interface each : ip.interfaces()) {
            if (each.alias().startsWith(prefix)
                    && wanted.stream()
                            .noneMatch(network -> each.alias().equals(prefix + network.id()))) {
                ip.link("delete", "dev", each.name());
            }
        }
    }

    private void create(NetworkPlan plan, NetworkInfo network)
            throws IOException, InterruptedException {
        String local = "";
        Set<String> remotes = new TreeSet<>();
        for (Map.Entry<String, NetworkPlan.Node> node : plan.nodes().entrySet()) {
            InetAddress address = InetAddress.getByName(node.getValue().address().host());
            if (address.isLoopbackAddress()) {
                throw new IOException(
                        "node '%s' has a loopback address, and VXLAN needs a host for each node"
                                .formatted(node.getKey()));
            }
            if (node.getKey().equals(plan.self())) {
                local = address.getHostAddress();
            } else {
                remotes.add(address.getHostAddress());
            }
        }
        String bridge = String.valueOf(network.bridge());
        String tunnel = tunnel(network);
        String alias = aliasPrefix(plan) + network.id();
        String vni = String.valueOf(Integer.parseInt(network.id().substring(0, VNI_DIGITS), 16));
        ensure(bridge, alias, "bridge");
        ensure(tunnel, alias, "vxlan", "id", vni, "dstport", VXLAN_PORT, "local", local);
        ip.link("set", "dev", tunnel, "master", bridge, "up");
        ip.link("set", "dev", bridge, "up");
        for (String old : ip.destinations(tunnel, FLOOD)) {
            if (!remotes.remove(InetAddress.ofLiteral(old).getHostAddress())) {
                ip.forwarding("del", FLOOD, "dev", tunnel, "dst", old);
            }
        }
        for (String remote : remotes) {
            ip.forwarding("append", FLOOD, "dev", tunnel, "dst", remote);
        }
    }

    private void ensure(String name, String alias, String... type)
            throws IOException, InterruptedException {
        for (IpRoute.Interface each : ip.interfaces()) {
            if (each.name().equals(name)) {
                if (each.alias().equals(alias)) {
                    return;
                }
                throw new IOException(
                        "the host has another interface '%s'; choose another name".formatted(name));
            }
        }
        ip.add(name, type);
        ip.link("set", "dev", name, "alias", alias);
        // Guests must not reach the host by an IPv6 link-local address of the bridge.
        ip.withoutLinkLocal(name);
    }
}
