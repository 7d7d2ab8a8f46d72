package io.queztl.cluster.backup;

import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.json.JsonObject;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Makes a restored VM a copy, which can run beside its original. It has none of the original's
 * ports and addresses, and is not part of its Compose project. In the original's networks it has no
 * aliases; with a suffix it has networks of its own instead, where it has the original's names.
 */
final class Copies {
    private static final String COMPOSE = "com.docker.compose.";

    private Copies() {}

    static Map<String, String> withoutProject(Map<String, String> labels) {
        Map<String, String> others = new TreeMap<>(labels);
        others.keySet().removeIf(key -> key.startsWith(COMPOSE));
        return others;
    }

    /** Returns the name of a network for the copy. */
    private static String network(String name, @Nullable String suffix) {
        return suffix == null || name.equals(Membership.DEFAULT) ? name : name + suffix;
    }

    /** Returns whether a copy lacks something that the network knows the original by. */
    static boolean losesNames(VmSpec spec) {
        return !PublishedPorts.of(spec.devices()).isEmpty()
                || spec.networks().stream()
                        .anyMatch(each -> !each.aliases().isEmpty() || each.address() != null);
    }

    static VmSpec of(VmSpec spec, String original, @Nullable String suffix) {
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        devices.replaceAll(device -> {
            if (!(device instanceof NetConfig card)) {
                return device;
            }
            List<Membership> networks =
                    card.link() instanceof NetConfig.UserLink link ? link.networks() : List.of();
            return new NetConfig(card.link(), null, card.mtu(), null)
                    .forwarding(List.of())
                    .in(networks.stream().map(each -> of(each, original, suffix)).toList());
        });
        return spec.with(null, spec.guest(), devices);
    }

    private static Membership of(Membership member, String original, @Nullable String suffix) {
        String network = network(member.network(), suffix);
        Set<String> aliases = new LinkedHashSet<>();
        if (!network.equals(member.network())) {
            aliases.addAll(member.aliases());
            aliases.add(original);
        }
        return new Membership(
                network, List.copyOf(aliases), null, member.links(), member.anywhere().settings());
    }

    static List<NetworkRequest> of(List<NetworkRequest> networks, @Nullable String suffix) {
        return networks.stream()
                .map(each ->
                        network(each.name(), suffix).equals(each.name())
                                ? each
                                : new NetworkRequest(
                                        network(each.name(), suffix),
                                        null,
                                        null,
                                        each.internal(),
                                        withoutProject(each.labels())))
                .toList();
    }

    /**
     * Changes what a Docker client has asked for in the same way.
     *
     * @param networks the original's
     */
    static void edit(JsonEdit container, List<Membership> networks, @Nullable String suffix) {
        container.edit(_ -> Map.of(), "HostConfig", "PortBindings");
        container.edit(_ -> Map.of(), "NetworkingConfig");
        container.edit(_ -> "", "Config", "MacAddress");
        Map<String, String> labels =
                JsonObject.of(container.members()).object("Config").strings("Labels");
        container.edit(_ -> withoutProject(labels), "Config", "Labels");
        for (Membership each : networks) {
            container.rename(
                    each.network(), network(each.network(), suffix), "HostConfig", "NetworkMode");
        }
    }
}
