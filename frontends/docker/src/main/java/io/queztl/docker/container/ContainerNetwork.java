package io.queztl.docker.container;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.base.json.JsonObject;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.network.Networks;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The network interfaces and published ports of a new container. */
final class ContainerNetwork {
    private static final Set<String> DEFAULT = Set.of("", "default", "bridge");
    private static final NetConfig DEFAULT_CARD =
            new NetConfig(new NetConfig.UserLink(UserNetworkOptions.DEFAULT), null, 0, null);

    private final String name;
    private final boolean joinsDefault;
    private final SharedNetwork.Others others;
    private final Map<String, String> variables = new LinkedHashMap<>();
    private final Networks networks;
    private final Memberships memberships;
    private final PortRanges ranges;
    private final JsonObject config;
    private final JsonObject host;
    private final JsonObject endpoints;
    private final Consumer<String> warnings;
    private final @Nullable SharedNetwork shared;

    /**
     * @param name the container's; empty if it gets any
     * @param body of the request
     * @param joinsDefault whether a container that names no network gets an address in the default
     *     one
     * @param warnings receives what is not applied because of other options
     */
    ContainerNetwork(
            String name,
            JsonObject body,
            boolean joinsDefault,
            Networks networks,
            Memberships memberships,
            PortRanges ranges,
            SharedNetwork.Others others,
            Consumer<String> warnings)
            throws DockerException {
        this.name = name;
        this.joinsDefault = joinsDefault;
        this.others = others;
        this.networks = networks;
        this.memberships = memberships;
        this.ranges = ranges;
        config = body;
        host = body.object("HostConfig");
        endpoints = body.object("NetworkingConfig").object("EndpointsConfig");
        this.warnings = warnings;
        shared = SharedNetwork.of(body, others, warnings);
    }

    /** The network that the container shares; null if it has only its own. */
    @Nullable SharedNetwork shared() {
        return shared;
    }

    /**
     * The variables that describe its links in the default network, once {@link #addTo} has run.
     */
    Map<String, String> variables() {
        return variables;
    }

    /** Gives a container the interfaces of the network's owner, without its addresses and ports. */
    private static List<DeviceConfig> like(Container owner) {
        List<DeviceConfig> devices = new ArrayList<>();
        for (NetConfig card : owner.spec().devices(NetConfig.class)) {
            if (card.link() instanceof NetConfig.UserLink link) {
                List<Membership> networks =
                        link.networks().stream()
                                .map(each ->
                                        new Membership(
                                                each.network(), List.of(), null, each.links()))
                                .toList();
                devices.add(
                        new NetConfig(
                                        new NetConfig.UserLink(
                                                link.options().withForwards(List.of())),
                                        null,
                                        0,
                                        null)
                                .in(networks));
            }
        }
        return devices;
    }

    /**
     * Adds an interface for each network, and the published ports.
     *
     * @param exposed the container's ports, such as {@code 80/tcp}
     */
    void addTo(VmSpecBuilder spec, Set<String> exposed) throws DockerException {
        if (shared != null) {
            spec.devices(
                    shared.owner() instanceof Container owner
                            ? like(owner)
                            : List.of(DEFAULT_CARD));
            return;
        }
        List<DeviceConfig> devices = new ArrayList<>();
        String mode = host.text("NetworkMode");
        List<PortForward> ports = new PortBindings(host, ranges).forwards(exposed);
        if (config.flag("NetworkDisabled") || mode.equals("none")) {
            if (!ports.isEmpty() || config.isSet("MacAddress")) {
                warnings.accept(
                        "--publish (HostConfig.PortBindings) and --mac-address are not applied: the"
                                + " container has no network; leave out --network none.");
            }
            return;
        }
        // Clients call a network by its name or by its id; the first has the default route.
        Map<String, JsonObject> joined = new LinkedHashMap<>();
        JsonObject ofDefault = JsonObject.of(null);
        if (!DEFAULT.contains(mode)) {
            joined.put(networks.get(mode).name(), ofDefault);
        }
        for (String key : endpoints.members().keySet()) {
            if (DEFAULT.contains(key)) {
                ofDefault = endpoints.object(key);
            } else {
                joined.put(networks.get(key).name(), endpoints.object(key));
            }
        }
        if (ofDefault.isSet("Aliases")
                || ofDefault.object("IPAMConfig").isSet("IPv4Address")
                || ofDefault.object("IPAMConfig").isSet("IPv6Address")) {
            warnings.accept(
                    "--ip, --ip6 and --network-alias (EndpointsConfig) are not applied on the default"
                            + " network; name a network with --network.");
        }
        if (joined.isEmpty()) {
            List<String> links = new ArrayList<>(host.textOrTexts("Links"));
            links.addAll(ofDefault.textOrTexts("Links"));
            NetConfig card = DEFAULT_CARD;
            JsonObject applied =
                    JsonObject.of(
                            Map.of(
                                    "IPAMConfig",
                                    Map.of(
                                            "LinkLocalIPs",
                                            ofDefault
                                                    .object("IPAMConfig")
                                                    .textOrTexts("LinkLocalIPs")),
                                    "DriverOpts",
                                    ofDefault.strings("DriverOpts")));
            if (joinsDefault
                    || !links.isEmpty()
                    || ofDefault.isSet("DriverOpts")
                    || ofDefault.object("IPAMConfig").isSet("LinkLocalIPs")) {
                List<String> named = new ArrayList<>(links);
                for (String link : links) {
                    LegacyLink legacy = LegacyLink.of(link, others);
                    variables.putAll(legacy.variables(name, networks));
                    named.add(legacy.target().vm().title());
                }
                card =
                        card.in(
                                List.of(
                                        memberships.of(
                                                NetworkInfo.DEFAULT, applied, named, warnings)));
            }
            devices.add(addressed(card, ofDefault, true));
        }
        for (Map.Entry<String, JsonObject> each : joined.entrySet()) {
            NetworkInfo network = networks.get(each.getKey());
            NetConfig card =
                    NetConfig.named(network.name())
                            .in(
                                    List.of(
                                            memberships.of(
                                                    network,
                                                    each.getValue(),
                                                    host.textOrTexts("Links"),
                                                    warnings)));
            devices.add(addressed(card, each.getValue(), devices.isEmpty()));
        }
        spec.devices(devices).publish(ports);
    }

    /**
     * Before version 1.44, clients send the address of the first interface in the container's
     * configuration.
     */
    private NetConfig addressed(NetConfig card, JsonObject endpoint, boolean first)
            throws DockerException {
        String text =
                (first && !endpoint.isSet("MacAddress") ? config : endpoint).text("MacAddress");
        return Memberships.mac(text) instanceof MacAddress mac ? card.of(mac) : card;
    }
}
