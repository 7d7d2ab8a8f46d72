package io.queztl.docker.network;

import io.queztl.api.resource.Ipv6Settings;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.Ages;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.NameFilters;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.StoredImages;
import io.queztl.store.network.AddressPool;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** {@code /networks}: named networks, and {@code bridge}, the default one. */
public final class NetworkRoutes {
    private static final String BRIDGE = "bridge";
    private static final String NONE = "none";
    private static final String HOST = "host";
    private static final List<String> BUILT_IN = List.of(BRIDGE, HOST, NONE);

    /** Any container may join any network; this label only records what the client asked for. */
    private static final String ATTACHABLE = "io.queztl.attachable";

    private final Networks networks;
    private final Endpoints endpoints;

    /** Describes the containers that are connected to a network. */
    @FunctionalInterface
    public interface Endpoints {
        /** The member {@code Containers} of a network's description. */
        Map<String, Object> of(NetworkInfo network) throws IOException;
    }

    private NetworkRoutes(Networks networks, Endpoints endpoints) {
        this.networks = networks;
        this.endpoints = endpoints;
    }

    public static void addTo(Routes routes, Networks networks, Endpoints endpoints) {
        NetworkRoutes all = new NetworkRoutes(networks, endpoints);
        routes.add("GET", "/networks", all::list);
        routes.add("POST", "/networks/create", all::create);
        routes.add("POST", "/networks/prune", all::prune);
        routes.add("GET", "/networks/{id}", all::inspect);
        routes.add("DELETE", "/networks/{id}", all::remove);
    }

    // ---- lists

    private Map<String, Object> builtIn(String name) {
        Map<String, Object> members = describe(name, networks.id(name), Ages.NEVER, name, Map.of());
        members.put(
                "IPAM",
                ipam(
                        !name.equals(BRIDGE)
                                ? List.of()
                                : List.of(
                                        addresses(
                                                NetworkInfo.DEFAULT.subnet(),
                                                Networks.gateway(NetworkInfo.DEFAULT),
                                                AddressPool.of(Map.of())))));
        return members;
    }

    private static Map<String, Object> describe(
            String name, String id, String created, String driver, Map<String, String> labels) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Name", name);
        members.put("Id", id);
        members.put("Created", created);
        members.put("Scope", "local");
        members.put("Driver", driver.equals(NONE) ? "null" : driver);
        members.put("EnableIPv6", false);
        members.put("Internal", false);
        members.put("Attachable", false);
        members.put("Ingress", false);
        members.put("ConfigFrom", Map.of("Network", ""));
        members.put("ConfigOnly", false);
        members.put("Containers", Map.of());
        members.put("Peers", List.of());
        members.put("Options", Map.of());
        members.put("Labels", labels);
        return members;
    }

    private static Map<String, Object> describe(NetworkInfo network) {
        Map<String, String> labels = AddressPool.otherLabels(network.labels());
        boolean attachable = labels.remove(ATTACHABLE) != null;
        Map<String, Object> members =
                describe(
                        network.name(), network.id(), network.created().toString(), BRIDGE, labels);
        members.put("Attachable", attachable);
        members.put("Internal", network.internal());
        List<Map<String, @Nullable Object>> config = new ArrayList<>();
        config.add(
                addresses(network.subnet(), network.gateway(), AddressPool.of(network.labels())));
        if (network.ipv6() instanceof Ipv6Settings ipv6) {
            members.put("EnableIPv6", true);
            config.add(
                    addresses(
                            ipv6.subnet(),
                            ipv6.gateway(),
                            new AddressPool(ipv6.range(), Map.of())));
        }
        members.put("IPAM", ipam(config));
        return members;
    }

    private static Map<String, @Nullable Object> ipam(List<Map<String, @Nullable Object>> config) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Driver", "default");
        members.put("Options", null);
        members.put("Config", config);
        return members;
    }

    /** Compose takes an empty range, unlike a null, for a network that has changed. */
    private static Map<String, @Nullable Object> addresses(
            @Nullable String subnet, @Nullable String gateway, AddressPool pool) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Subnet", subnet);
        members.put("IPRange", pool.range());
        members.put("Gateway", gateway);
        members.put("AuxiliaryAddresses", pool.excluded().isEmpty() ? null : pool.excluded());
        return members;
    }

    private void list(HttpExchange exchange) throws DockerException, IOException {
        Filters filters =
                Filters.of(exchange, "name", "id", "driver", "type", "scope", "label", "dangling");
        List<Map<String, Object>> all = new ArrayList<>();
        for (String name : BUILT_IN) {
            if (matches(
                            filters,
                            name,
                            networks.id(name),
                            name.equals(NONE) ? "null" : name,
                            Map.of())
                    && filters.any("type", "builtin"::equals)
                    && filters.any("dangling", word -> word.matches("false|0"))) {
                all.add(builtIn(name));
            }
        }
        Set<String> used =
                filters.values("dangling").isEmpty() ? Set.of() : networks.service().referenced();
        for (NetworkInfo each : networks.service().list()) {
            boolean dangles = !used.contains(each.name());
            if (matches(filters, each.name(), each.id(), BRIDGE, each.labels())
                    && filters.any("type", "custom"::equals)
                    && filters.any("dangling", word -> word.matches("true|1") == dangles)) {
                all.add(describe(each));
            }
        }
        networks.service()
                .damaged()
                .forEach((name, reason) -> {
                    Map<String, String> labels = Map.of(StoredImages.DAMAGED, reason);
                    if (matches(filters, name, networks.id(name), BRIDGE, labels)
                            && filters.any("type", "custom"::equals)) {
                        all.add(describe(name, networks.id(name), Ages.NEVER, BRIDGE, labels));
                    }
                });
        exchange.json(200, all);
    }

    private static boolean matches(
            Filters filters, String name, String id, String driver, Map<String, String> labels) {
        return filters.any("name", word -> NameFilters.name(word, name))
                && filters.any("id", id::startsWith)
                && filters.any("driver", driver::equals)
                && filters.any("scope", "local"::equals)
                && filters.labels(labels);
    }

    private void inspect(HttpExchange exchange) throws DockerException, IOException {
        String word = exchange.name("id");
        // Testcontainers for Rust asks for a container's network mode by this name.
        if (word.equals("default") && networks.usable(word) == null) {
            word = BRIDGE;
        }
        for (String name : BUILT_IN) {
            if (word.equals(name) || word.length() >= 12 && networks.id(name).startsWith(word)) {
                Map<String, Object> members = builtIn(name);
                if (name.equals(BRIDGE)) {
                    members.put("Containers", endpoints.of(NetworkInfo.DEFAULT));
                }
                exchange.json(200, members);
                return;
            }
        }
        NetworkInfo network = networks.get(word);
        Map<String, Object> members = describe(network);
        members.put("Containers", endpoints.of(network));
        exchange.json(200, members);
    }

    // ---- changes

    private void create(HttpExchange exchange) throws DockerException, IOException {
        JsonObject body = new JsonObject(exchange.json());
        String name = body.text("Name");
        if (networks.service().list().stream().anyMatch(each -> each.name().equals(name))) {
            // Scripts match Docker's message, here and below.
            throw new DockerException(
                    DockerException.CONFLICT,
                    "network with name %s already exists".formatted(name));
        }
        List<JsonObject> addresses = new ArrayList<>();
        List<JsonObject> ipv6 = new ArrayList<>();
        for (JsonObject each : body.object("IPAM").objects("Config")) {
            (each.text("Subnet").contains(":") ? ipv6 : addresses).add(each);
        }
        JsonObject first = addresses.isEmpty() ? new JsonObject(Map.of()) : addresses.getFirst();
        if (addresses.size() > 1 || ipv6.size() > 1) {
            exchange.warn(
                    "--subnet (IPAM.Config) is applied only once: a network has one subnet of each family; create a network for each.");
        }
        AddressPool pool =
                new AddressPool(orNull(first.text("IPRange")), first.strings("AuxiliaryAddresses"));
        Map<String, String> labels = pool.addedTo(body.strings("Labels"));
        if (body.flag("Attachable")) {
            labels.put(ATTACHABLE, "true");
        }
        NetworkInfo created =
                networks.service()
                        .create(
                                new NetworkRequest(
                                        name,
                                        orNull(first.text("Subnet")),
                                        orNull(first.text("Gateway")),
                                        body.flag("Internal"),
                                        labels,
                                        null,
                                        ipv6(exchange, body, ipv6)));
        networks.report(created, "create", Map.of());
        if (created.spansCluster() && !pool.isWhole()) {
            exchange.warn(
                    "--ip-range and --aux-address (IPAM.Config) are not applied: a cluster assigns the addresses of its networks; fix them with --ip.");
        }
        exchange.json(
                201, Map.of("Id", created.id(), "Warning", String.join("\n", exchange.warnings())));
    }

    /** An IPv6 subnet enables IPv6, too. */
    private static @Nullable Ipv6Settings ipv6(
            HttpExchange exchange, JsonObject body, List<JsonObject> subnets) {
        if (subnets.isEmpty()) {
            return body.flag("EnableIPv6") ? new Ipv6Settings(null, null, null) : null;
        }
        JsonObject first = subnets.getFirst();
        if (first.isSet("AuxiliaryAddresses")) {
            exchange.warn(
                    "--aux-address (IPAM.Config) is not applied to an IPv6 subnet; keep addresses free with --ip-range.");
        }
        // Some versions of Docker show a gateway with its prefix, and clients send that back.
        return new Ipv6Settings(
                first.text("Subnet"),
                orNull(first.text("Gateway").replaceFirst("/[0-9]+$", "")),
                orNull(first.text("IPRange")));
    }

    private static @Nullable String orNull(String text) {
        return text.isEmpty() ? null : text;
    }

    private void remove(HttpExchange exchange) throws DockerException, IOException {
        String word = exchange.name("id");
        if (BUILT_IN.contains(word)) {
            throw new DockerException(
                    DockerException.FORBIDDEN,
                    "%s is a pre-defined network and cannot be removed".formatted(word));
        }
        for (String name : networks.service().damaged().keySet()) {
            boolean meant =
                    name.equals(word) || word.length() >= 12 && networks.id(name).startsWith(word);
            if (meant) {
                networks.service().remove(name);
                exchange.empty(204);
                return;
            }
        }
        NetworkInfo network = networks.get(word);
        if (!networks.service().members(network).isEmpty()) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "error while removing network: network %s id %s has active endpoints"
                            .formatted(network.name(), network.id()));
        }
        networks.remove(network);
        exchange.empty(204);
    }

    private void prune(HttpExchange exchange) throws DockerException, IOException {
        Filters filters = Filters.of(exchange, "label", "label!", "until");
        Instant until = filters.until();
        List<String> done = new ArrayList<>();
        Set<String> used = networks.service().referenced();
        for (NetworkInfo each : networks.service().list()) {
            if (!used.contains(each.name())
                    && each.created().isBefore(until)
                    && filters.labels(each.labels())
                    && networks.tryRemove(each)) {
                done.add(each.name());
            }
        }
        exchange.json(200, Map.of("NetworksDeleted", done));
    }
}
