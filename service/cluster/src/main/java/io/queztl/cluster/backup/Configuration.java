package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.access.TokenInfo;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.rpc.RpcJson;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.store.backup.DamagedBackupException;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * What users have configured in a cluster; in the backup of a VM, only its networks. It is restored
 * by ordinary changes, so it fits any cluster. Members, keys and epochs are not part of it.
 *
 * @param settings those that differ from their defaults
 * @param labels by node
 * @param tokens by the SHA-256 of their secrets
 */
public record Configuration(
        List<NetworkRequest> networks,
        Map<String, String> settings,
        Map<String, Map<String, String>> labels,
        List<SavedGroup> groups,
        Map<String, TokenInfo> tokens) {
    /** A group, as it would be created. */
    public record SavedGroup(String name, GroupPolicy policy, VmDefinition members) {}

    static Configuration ofVm(Node node, VmSpec spec) {
        List<String> names = spec.networks().stream().map(Membership::network).toList();
        return of(networks(node, network -> names.contains(network.name())));
    }

    static Configuration of(List<NetworkRequest> networks) {
        return new Configuration(networks, Map.of(), Map.of(), List.of(), Map.of());
    }

    static Configuration ofCluster(Node node, ClusterStatus status, ClusterState state)
            throws InterruptedException {
        Map<String, String> settings = new TreeMap<>();
        node.cluster().settings().stream()
                .filter(each -> !each.value().equals(each.defaultValue()))
                .forEach(each -> settings.put(each.key(), each.value()));
        Map<String, Map<String, String>> labels = new TreeMap<>();
        status.nodes().stream()
                .filter(each -> !each.labels().isEmpty())
                .forEach(each -> labels.put(each.name(), each.labels()));
        List<SavedGroup> groups = new ArrayList<>();
        for (Group group : state.groups().all()) {
            if (!group.removing()) {
                groups.add(saved(group, node.groups().definition(group.name())));
            }
        }
        return new Configuration(
                networks(node, NetworkInfo::spansCluster),
                settings,
                labels,
                groups,
                state.settings().tokens());
    }

    private static SavedGroup saved(Group group, VmDefinition members) {
        List<String> ports =
                group.networking().ports().stream()
                        .map(port ->
                                "%s:%d:%d/%s"
                                        .formatted(
                                                port.address().contains(":")
                                                        ? "[" + port.address() + "]"
                                                        : port.address(),
                                                port.port(),
                                                port.guestPort(),
                                                port.udp() ? "udp" : "tcp"))
                        .toList();
        VmSpec spec = members.spec();
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        PublishedPorts.publish(devices, PublishedPorts.parse(ports));
        return new SavedGroup(
                group.name(),
                group.policy(),
                members.withSpec(spec.with(null, spec.guest(), devices)));
    }

    private static List<NetworkRequest> networks(Node node, Predicate<NetworkInfo> selected) {
        return node.networks().list().stream()
                .filter(selected)
                .map(each ->
                        new NetworkRequest(
                                each.name(),
                                each.subnet(),
                                each.gateway(),
                                each.internal(),
                                each.labels(),
                                each.bridge(),
                                each.ipv6()))
                .toList();
    }

    String encode(Home home) {
        return VmSpecJson.text(RpcJson.of(home).write(this));
    }

    static Configuration decode(String text, Home home) throws IOException {
        try {
            return RpcJson.of(home)
                    .read(
                            Configuration.class,
                            JsonObject.parseDocument(text.getBytes(StandardCharsets.UTF_8))
                                    .members());
        } catch (RecordJson.ShapeException e) {
            throw new DamagedBackupException("its configuration is invalid: " + e.getMessage());
        }
    }

    @FunctionalInterface
    private interface Step {
        void run() throws IOException, InterruptedException;
    }

    /** Sets settings and labels, and creates what is missing; returns a clause for each failure. */
    List<String> apply(Node node, Consumer<String> progress) throws InterruptedException {
        Map<String, Step> steps = new LinkedHashMap<>();
        settings.forEach((key, value) ->
                steps.put(
                        "setting '%s'".formatted(key), () -> node.cluster().configure(key, value)));
        labels.forEach((member, values) ->
                steps.put(
                        "the labels of node '%s'".formatted(member),
                        () -> node.cluster().label(member, values, List.of())));
        for (NetworkRequest network : networks) {
            steps.put(
                    "network '%s'".formatted(network.name()),
                    () -> {
                        if (node.networks().list().stream()
                                .noneMatch(each -> each.name().equals(network.name()))) {
                            node.networks().create(network);
                        }
                    });
        }
        for (SavedGroup group : groups) {
            steps.put(
                    "group '%s'".formatted(group.name()),
                    () -> {
                        if (node.groups().list().stream()
                                .noneMatch(each -> each.name().equals(group.name()))) {
                            node.groups()
                                    .create(
                                            group.name(),
                                            group.policy(),
                                            group.members(),
                                            progress);
                        }
                    });
        }
        List<String> failures = new ArrayList<>();
        for (Map.Entry<String, Step> step : steps.entrySet()) {
            try {
                step.getValue().run();
            } catch (IOException | CommandException e) {
                failures.add(
                        "cannot restore %s: %s"
                                .formatted(step.getKey(), e.getMessage())
                                .replaceFirst("\\.$", ""));
            }
        }
        return failures;
    }
}
