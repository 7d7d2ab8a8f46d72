package io.queztl.docker.container;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.base.files.Home;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.user.PortForward;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.node.SpecResolver;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.NetConfig;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;

/** The network interfaces and published ports of a new container. */
final class ContainerNetwork {
    private static final Set<String> DEFAULT = Set.of("", "default", "bridge");

    private final Fields config;
    private final Fields host;
    private final Fields endpoints;
    private final Consumer<String> warnings;

    /**
     * @param body of the request
     * @param warnings receives what is not applied because of other options
     */
    ContainerNetwork(Fields body, Consumer<String> warnings) throws DockerException {
        config = body;
        host = body.object("HostConfig");
        endpoints = body.object("NetworkingConfig").object("EndpointsConfig");
        this.warnings = warnings;
    }

    /**
     * The interfaces: one for each network.
     *
     * @param exposed the container's ports, such as {@code 80/tcp}
     */
    List<DeviceConfig> devices(Set<String> exposed) throws DockerException {
        List<DeviceConfig> devices = new ArrayList<>();
        String mode = host.text("NetworkMode");
        List<PortForward> ports = ports(exposed);
        if (config.flag("NetworkDisabled") || mode.equals("none")) {
            if (!ports.isEmpty() || config.says("MacAddress")) {
                warnings.accept(
                        "--publish (HostConfig.PortBindings) and --mac-address are not applied: the"
                                + " container has no network; leave out --network none.");
            }
            return devices;
        }
        // Clients call a network by its name or by its id; the first has the default route.
        Map<String, Fields> joined = new LinkedHashMap<>();
        Fields ofDefault = Fields.of(null);
        if (!DEFAULT.contains(mode)) {
            joined.put(NetworkRoutes.get(mode).name(), ofDefault);
        }
        for (String name : endpoints.members().keySet()) {
            if (DEFAULT.contains(name)) {
                ofDefault = endpoints.object(name);
            } else {
                joined.put(NetworkRoutes.get(name).name(), endpoints.object(name));
            }
        }
        if (ofDefault.says("Aliases") || ofDefault.object("IPAMConfig").says("IPv4Address")) {
            warnings.accept(
                    "--ip and --network-alias (EndpointsConfig) are not applied on the default"
                            + " network, where a container is alone; name a network with --network.");
        }
        if (joined.isEmpty()) {
            if (host.says("Links") || ofDefault.says("Links")) {
                throw new DockerException(
                        DockerException.UNKNOWN_HERE,
                        "--link (HostConfig.Links) is not supported on the default network, where a"
                                + " container is alone: make one with 'docker network create' and"
                                + " name it with --network.");
            }
            devices.add(
                    addressed(
                            Objects.requireNonNull(
                                    new SpecResolver(Home.current()).network("user")),
                            ofDefault,
                            true));
        }
        for (Map.Entry<String, Fields> each : joined.entrySet()) {
            NetworkInfo network = NetworkRoutes.get(each.getKey());
            NetConfig card =
                    NetConfig.named(network.name())
                            .in(
                                    List.of(
                                            ContainerLinks.with(
                                                    NetworkRoutes.membership(
                                                            network, each.getValue()),
                                                    host.texts("Links"))));
            devices.add(addressed(card, each.getValue(), devices.isEmpty()));
        }
        PublishedPorts.publish(devices, ports);
        return devices;
    }

    /**
     * Before version 1.44, clients send the address of the first interface in the container's
     * configuration.
     */
    private NetConfig addressed(NetConfig card, Fields endpoint, boolean first)
            throws DockerException {
        String text =
                (first && !endpoint.says("MacAddress") ? config : endpoint).text("MacAddress");
        try {
            return text.isEmpty() ? card : card.of(MacAddress.parse(text));
        } catch (IllegalArgumentException e) {
            throw new DockerException(
                    DockerException.BAD,
                    "--mac-address (MacAddress): %s.".formatted(e.getMessage()));
        }
    }

    /** As {@code -p} has them: of 127.0.0.1 unless an address is named. */
    private List<PortForward> ports(Set<String> exposed) throws DockerException {
        List<PortForward> ports = new ArrayList<>();
        Map<String, List<Fields>> bindings = new HashMap<>();
        for (String port : host.object("PortBindings").members().keySet()) {
            bindings.put(
                    ContainerRequest.withProtocol(port), host.object("PortBindings").objects(port));
        }
        for (String port : exposed) {
            List<Fields> wanted = bindings.getOrDefault(port, List.of());
            for (Fields binding : wanted) {
                String address = binding.text("HostIp");
                String prefix = address.indexOf(':') < 0 ? address + ":" : "[" + address + "]:";
                String number = binding.text("HostPort");
                ports.addAll(
                        forwards(
                                address.isEmpty() ? "" : prefix,
                                number.isEmpty() ? "0" : number,
                                port));
            }
            if (wanted.isEmpty() && host.flag("PublishAllPorts")) {
                ports.addAll(forwards("", "0", port));
            }
        }
        return ports;
    }

    private static List<PortForward> forwards(String address, String outside, String inside) {
        if (!outside.matches("[1-9][0-9]*-[0-9]+") || inside.contains("-")) {
            return PublishedPorts.parse(List.of(address + outside + ":" + inside));
        }
        PortForward wanted = PublishedPorts.parse(List.of(address + "0:" + inside)).getFirst();
        return List.of(
                PortRanges.choose(
                        PublishedPorts.parse(List.of(address + outside + ":" + outside)).stream()
                                .map(each ->
                                        new PortForward(
                                                wanted.udp(), each.host(), wanted.guestPort()))
                                .toList()));
    }
}
