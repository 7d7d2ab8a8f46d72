package io.queztl.docker.container;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.devices.net.NetworkMember;
import io.queztl.devices.net.Subnet;
import io.queztl.docker.http.Ages;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.StoredImages;
import io.queztl.node.NetworkUse;
import io.queztl.store.network.NetworkStore;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * {@code /networks}: those between containers, and {@code bridge}, which stands for the one that
 * each guest has for itself.
 */
public final class NetworkRoutes {
    private static final String BRIDGE = "bridge";
    private static final String NONE = "none";

    private final Containers containers;

    private NetworkRoutes(Containers containers) {
        this.containers = containers;
    }

    public static void addTo(Routes routes, Containers containers) {
        NetworkRoutes all = new NetworkRoutes(containers);
        routes.add("GET", "/networks", all::list);
        routes.add("POST", "/networks/create", NetworkRoutes::create);
        routes.add("POST", "/networks/prune", NetworkRoutes::prune);
        routes.add("GET", "/networks/{id}", all::inspect);
        routes.add("DELETE", "/networks/{id}", NetworkRoutes::remove);
        routes.add("POST", "/networks/{id}/connect", all::connect);
        routes.add("POST", "/networks/{id}/disconnect", all::disconnect);
    }

    private static NetworkStore store() {
        return NetworkStore.of(Home.current());
    }

    /** The id of a network of that name, whether it is there or not. */
    static String id(String name) {
        NetworkInfo network = usable(name);
        return network != null
                ? network.id()
                : StoredImages.id(("network " + name).getBytes(StandardCharsets.UTF_8))
                        .substring(7);
    }

    /** The network of a name or id; null if there is none, or it is damaged. */
    static @Nullable NetworkInfo usable(String word) {
        try {
            return store().find(word);
        } catch (CommandException e) {
            return null;
        }
    }

    private static NetworkInfo get(HttpExchange call) throws DockerException {
        return get(call.name("id"));
    }

    static NetworkInfo get(String word) throws DockerException {
        NetworkInfo network = store().find(word);
        if (network == null) {
            throw new DockerException(
                    DockerException.MISSING, "network %s not found".formatted(word));
        }
        return network;
    }

    /** The address of a container in a network; empty if it is not in there now. */
    static String address(NetworkInfo network, Container container) {
        String name = container.id().substring(0, 12);
        String title = container.vm().title().toLowerCase(Locale.ROOT);
        for (NetworkMember member : store().members(network)) {
            if (member.names().contains(name) || member.names().contains(title)) {
                return Subnet.text(member.address());
            }
        }
        return "";
    }

    // ---- lists

    /** Published ports are on the loopback address, where some clients take the gateway for it. */
    private static Map<String, Object> builtIn(String name) {
        Map<String, Object> members = describe(name, id(name), Ages.NEVER, name, Map.of());
        members.put(
                "IPAM",
                Map.of(
                        "Driver",
                        "default",
                        "Options",
                        Map.of(),
                        "Config",
                        name.equals(NONE)
                                ? List.of()
                                : List.of(addresses("127.0.0.0/8", "127.0.0.1"))));
        return members;
    }

    private static Map<String, Object> describe(
            String name, String id, String created, String driver, Map<String, String> labels) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Name", name);
        members.put("Id", id);
        members.put("Created", created);
        members.put("Scope", "local");
        members.put("Driver", driver.equals(NONE) ? "null" : BRIDGE);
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
        Map<String, Object> members =
                describe(
                        network.name(),
                        network.id(),
                        network.created().toString(),
                        BRIDGE,
                        network.labels());
        members.put("Internal", network.internal());
        members.put(
                "IPAM",
                Map.of(
                        "Driver",
                        "default",
                        "Options",
                        Map.of(),
                        "Config",
                        List.of(addresses(network.subnet(), network.gateway()))));
        return members;
    }

    /** Compose takes an empty range, unlike a null, for a network that has changed. */
    private static Map<String, @Nullable Object> addresses(String subnet, String gateway) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Subnet", subnet);
        members.put("IPRange", null);
        members.put("Gateway", gateway);
        members.put("AuxiliaryAddresses", null);
        return members;
    }

    private void list(HttpExchange call) throws DockerException, IOException {
        Filters filters =
                Filters.of(call, "name", "id", "driver", "type", "scope", "label", "dangling");
        List<Map<String, Object>> all = new ArrayList<>();
        for (String name : List.of(BRIDGE, NONE)) {
            if (fits(filters, name, id(name), name.equals(NONE) ? "null" : BRIDGE, Map.of())
                    && filters.any("type", "builtin"::equals)
                    && filters.values("dangling").isEmpty()) {
                all.add(builtIn(name));
            }
        }
        Set<String> used =
                filters.values("dangling").isEmpty()
                        ? Set.of()
                        : NetworkUse.of(Home.current()).named();
        for (NetworkInfo each : store().list()) {
            boolean dangles = !used.contains(each.name());
            if (fits(filters, each.name(), each.id(), BRIDGE, each.labels())
                    && filters.any("type", "custom"::equals)
                    && filters.any("dangling", word -> word.matches("true|1") == dangles)) {
                all.add(describe(each));
            }
        }
        store().damaged()
                .forEach((name, reason) -> {
                    Map<String, String> labels = Map.of(StoredImages.DAMAGED, reason);
                    if (fits(filters, name, id(name), BRIDGE, labels)
                            && filters.any("type", "custom"::equals)) {
                        all.add(describe(name, id(name), Ages.NEVER, BRIDGE, labels));
                    }
                });
        call.json(200, all);
    }

    private static boolean fits(
            Filters filters, String name, String id, String driver, Map<String, String> labels) {
        return filters.any("name", word -> name.contains(word.replaceAll("[\\^$]", "")))
                && filters.any("id", id::startsWith)
                && filters.any("driver", driver::equals)
                && filters.any("scope", "local"::equals)
                && filters.labels(labels);
    }

    private void inspect(HttpExchange call) throws DockerException, IOException {
        String word = call.name("id");
        for (String name : List.of(BRIDGE, NONE)) {
            if (word.equals(name) || word.length() >= 12 && id(name).startsWith(word)) {
                call.json(200, builtIn(name));
                return;
            }
        }
        NetworkInfo network = get(word);
        Map<String, Object> members = describe(network);
        Map<String, Object> there = new LinkedHashMap<>();
        for (Container each : containers.list()) {
            String address = each.vm().running() ? address(network, each) : "";
            if (!address.isEmpty()) {
                there.put(
                        each.id(),
                        Map.of(
                                "Name",
                                each.vm().title(),
                                "EndpointID",
                                "",
                                "MacAddress",
                                each.macAddress(network.name()),
                                "IPv4Address",
                                address + "/" + bits(network),
                                "IPv6Address",
                                ""));
            }
        }
        members.put("Containers", there);
        call.json(200, members);
    }

    static String bits(NetworkInfo network) {
        return network.subnet().replaceFirst(".*/", "");
    }

    // ---- changes

    private static void create(HttpExchange call) throws DockerException, IOException {
        Fields body = new Fields(call.json());
        String name = body.text("Name");
        if (store().list().stream().anyMatch(each -> each.name().equals(name))) {
            // Scripts look for Docker's words, here and below.
            throw new DockerException(
                    DockerException.CONFLICT,
                    "network with name %s already exists".formatted(name));
        }
        List<Fields> addresses = body.object("IPAM").objects("Config");
        Fields first = addresses.isEmpty() ? new Fields(Map.of()) : addresses.getFirst();
        if (addresses.size() > 1) {
            call.warn(
                    "--subnet (IPAM.Config) is applied only once: a network has one subnet; create a network for each.");
        }
        NetworkInfo made =
                store().create(
                                new NetworkRequest(
                                        name,
                                        orNull(first.text("Subnet")),
                                        orNull(first.text("Gateway")),
                                        body.flag("Internal"),
                                        body.strings("Labels")));
        call.json(201, Map.of("Id", made.id(), "Warning", String.join("\n", call.warnings())));
    }

    private static @Nullable String orNull(String text) {
        return text.isEmpty() ? null : text;
    }

    private static void remove(HttpExchange call) throws DockerException, IOException {
        String word = call.name("id");
        for (String name : store().damaged().keySet()) {
            boolean meant = name.equals(word) || word.length() >= 12 && id(name).startsWith(word);
            if (meant && store().removeDamaged(name)) {
                call.nothing(204);
                return;
            }
        }
        NetworkInfo network = get(call);
        if (!store().members(network).isEmpty()) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "error while removing network: network %s id %s has active endpoints"
                            .formatted(network.name(), network.id()));
        }
        store().remove(network);
        call.nothing(204);
    }

    private static void prune(HttpExchange call) throws DockerException, IOException {
        Filters filters = Filters.of(call, "label", "label!", "until");
        Instant until = filters.until();
        List<String> done = new ArrayList<>();
        Set<String> used = NetworkUse.of(Home.current()).named();
        for (NetworkInfo each : store().list()) {
            if (!used.contains(each.name())
                    && each.created().isBefore(until)
                    && filters.labels(each.labels())
                    && removed(each)) {
                done.add(each.name());
            }
        }
        call.json(200, Map.of("NetworksDeleted", done));
    }

    private static boolean removed(NetworkInfo network) {
        try {
            store().remove(network);
            return true;
        } catch (CommandException e) {
            return false; // a VM is in it
        }
    }

    /** Deletes those with labels, once their containers are gone. */
    public static void reap(Map<String, String> labels) {
        for (NetworkInfo each : store().list()) {
            if (each.labels().entrySet().containsAll(labels.entrySet())) {
                boolean _ = removed(each);
            }
        }
    }

    /** How a container is in a network, as clients say it in two places. */
    static Membership membership(NetworkInfo network, Fields endpoint) throws DockerException {
        return ContainerLinks.with(
                new Membership(
                        network.name(),
                        endpoint.texts("Aliases"),
                        orNull(endpoint.object("IPAMConfig").text("IPv4Address"))),
                endpoint.texts("Links"));
    }

    private void connect(HttpExchange call) throws DockerException, IOException {
        NetworkInfo network = get(call);
        Fields body = new Fields(call.json());
        Container container = containers.get(body.text("Container"));
        String _ =
                NetworkUse.of(Home.current())
                        .connect(
                                container.id(), membership(network, body.object("EndpointConfig")));
        call.nothing(200);
    }

    private void disconnect(HttpExchange call) throws DockerException, IOException {
        NetworkInfo network = get(call);
        Container container = containers.get(new Fields(call.json()).text("Container"));
        NetworkUse.of(Home.current()).disconnect(container.id(), network.name());
        call.nothing(200);
    }
}
