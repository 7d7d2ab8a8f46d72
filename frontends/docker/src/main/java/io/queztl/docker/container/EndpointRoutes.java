package io.queztl.docker.container;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkService;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.json.JsonObject;
import io.queztl.devices.net.MacAddress;
import io.queztl.docker.cluster.Engines;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.docker.network.NetworkRoutes;
import io.queztl.docker.network.Networks;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The endpoints of containers in named networks: {@code docker network connect} and {@code
 * disconnect}.
 */
public final class EndpointRoutes {
    private final Containers containers;
    private final Engines engines;
    private final Networks networks;

    private EndpointRoutes(Containers containers, Engines engines) {
        this.engines = engines;
        this.containers = containers;
        networks = containers.networks();
    }

    /** Adds these routes, and those of the networks themselves. */
    public static void addTo(Routes routes, Containers containers, Engines engines) {
        EndpointRoutes all = new EndpointRoutes(containers, engines);
        NetworkRoutes.addTo(routes, containers.networks(), all::describe);
        routes.add("POST", "/networks/{id}/connect", all::connect);
        routes.add("POST", "/networks/{id}/disconnect", all::disconnect);
    }

    private Map<String, Object> describe(NetworkInfo network) throws IOException {
        Map<String, Object> endpoints = new LinkedHashMap<>();
        List<NetworkService.Member> members = networks.service().members(network);
        for (Container each : containers.list()) {
            if (each.vm().running()
                    && Networks.member(members, each.vm())
                            instanceof NetworkService.Member member) {
                endpoints.put(
                        each.id(),
                        Map.of(
                                "Name",
                                each.vm().title(),
                                "EndpointID",
                                "",
                                "MacAddress",
                                each.macAddress(network.name()),
                                "IPv4Address",
                                member.address() + "/" + Networks.prefixLength(network),
                                "IPv6Address",
                                member.ipv6() == null
                                        ? ""
                                        : member.ipv6()
                                                + "/"
                                                + Networks.ipv6PrefixLength(network)));
            }
        }
        return endpoints;
    }

    private NetworkService service(Engines.Located container) {
        return container.node() == null ? networks.service() : engines.node().networks();
    }

    private void connect(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        NetworkInfo network = networks.get(exchange.name("id"));
        JsonObject body = new JsonObject(exchange.json());
        Engines.Located container = engines.get(body.text("Container"));
        JsonObject endpoint = body.object("EndpointConfig");
        MacAddress mac = Memberships.mac(endpoint.text("MacAddress"));
        if (mac != null && container.state().running()) {
            exchange.warn(
                    "EndpointConfig.MacAddress is not applied: a running container cannot get another interface; stop it before you connect it.");
            mac = null;
        }
        Membership membership =
                new Memberships(containers.node().store())
                        .of(network, endpoint, List.of(), exchange::warn);
        if (containers.find(container.state().id()) instanceof Container here
                && here.networks().stream()
                        .anyMatch(each -> each.network().equals(network.name()))) {
            if (container.state().running()) {
                throw new DockerException(
                        DockerException.FORBIDDEN,
                        "endpoint with name %s already exists in network %s"
                                .formatted(container.state().name(), network.name()));
            }
            // Docker replaces the endpoint of a stopped container. A refusal must leave the old
            // one.
            VmSpec _ = here.spec().withoutNetwork(network.name()).withNetwork(membership);
            service(container).disconnect(here.id(), network.name());
        }
        service(container)
                .connect(container.state().id(), membership, mac == null ? null : mac.toString());
        if (containers.find(container.state().id()) instanceof Container here) {
            here.saveEndpoint(network.name(), endpoint);
        }
        networks.report(network, "connect", Map.of("container", container.state().id()));
        exchange.empty(200);
    }

    private void disconnect(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        NetworkInfo network = networks.get(exchange.name("id"));
        Engines.Located container = engines.get(new JsonObject(exchange.json()).text("Container"));
        service(container).disconnect(container.state().id(), network.name());
        networks.report(network, "disconnect", Map.of("container", container.state().id()));
        exchange.empty(200);
    }
}
