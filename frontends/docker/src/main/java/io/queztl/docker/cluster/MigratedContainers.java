package io.queztl.docker.cluster;

import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.docker.cluster.ClusterEngines.Placement;
import io.queztl.docker.http.NameFilters;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** The containers that were created on this node and are now on others. */
public final class MigratedContainers {
    /** The state in the list of a container whose node does not answer. */
    public static final String UNKNOWN = "unknown";

    /** How long a list waits for the other nodes. */
    private static final int LIST_SECONDS = 10;

    private final ClusterEngines cluster;

    /**
     * A container in a list.
     *
     * @param members its entry in {@code GET /containers/json}
     */
    public record Entry(String node, String id, Map<String, @Nullable Object> members) {}

    /** The containers that the cluster's state names. */
    public MigratedContainers(ClusterEngines cluster) {
        this.cluster = cluster;
    }

    /** Finds one by name, id or unambiguous id prefix; null if there is none. */
    public @Nullable Placement find(String word) {
        String name = word.replaceFirst("^/", "");
        List<Placement> byPrefix = new ArrayList<>();
        for (Placement each : cluster.migrated()) {
            if (each.name().equals(name)) {
                return each;
            }
            if (!name.isEmpty() && each.id().startsWith(name)) {
                byPrefix.add(each);
            }
        }
        return byPrefix.size() == 1 ? byPrefix.getFirst() : null;
    }

    /**
     * Asks their nodes, in parallel, for those that match a query. Those of a node that does not
     * answer are {@link #UNKNOWN}.
     *
     * @param here the ids of the containers on this node, which are left out
     */
    public List<Entry> list(ContainerQuery query, Set<String> here) throws InterruptedException {
        Map<String, List<Placement>> byNode = new TreeMap<>();
        for (Placement each : cluster.migrated()) {
            for (String node : here.contains(each.id()) ? List.<String>of() : each.otherNodes()) {
                byNode.computeIfAbsent(node, _ -> new ArrayList<>()).add(each);
            }
        }
        Map<String, Future<List<Entry>>> answers = new TreeMap<>();
        byNode.forEach((node, placed) -> {
            FutureTask<List<Entry>> answer = new FutureTask<>(() -> ask(node, query, placed));
            Thread.ofVirtual().name("queztl-docker-list").start(answer);
            answers.put(node, answer);
        });
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(LIST_SECONDS);
        Map<String, Entry> entries = new LinkedHashMap<>();
        for (Map.Entry<String, Future<List<Entry>>> each : answers.entrySet()) {
            try {
                each.getValue()
                        .get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS)
                        .forEach(entry -> entries.put(entry.id(), entry));
            } catch (ExecutionException | TimeoutException e) {
                each.getValue().cancel(true);
                for (Placement silent : byNode.getOrDefault(each.getKey(), List.of())) {
                    if (matches(silent, query)) {
                        entries.putIfAbsent(silent.id(), unknown(each.getKey(), silent));
                    }
                }
            }
        }
        return List.copyOf(entries.values());
    }

    private List<Entry> ask(String node, ContainerQuery query, List<Placement> placed)
            throws IOException, Json.SyntaxException {
        List<String> ids = placed.stream().map(Placement::id).toList();
        List<Entry> entries = new ArrayList<>();
        if (Json.parse(cluster.engine(node).list(query, ids)) instanceof List<?> lines) {
            for (Object line : lines) {
                if (line instanceof Map<?, ?> given && given.get("Id") instanceof String id) {
                    Map<String, @Nullable Object> members = new LinkedHashMap<>();
                    given.forEach((name, value) -> members.put(String.valueOf(name), value));
                    entries.add(new Entry(node, id, members));
                }
            }
        }
        return entries;
    }

    /** Only the id and the name are known; no other filter matches, as clients delete matches. */
    private static boolean matches(Placement container, ContainerQuery query) {
        for (Map.Entry<String, List<String>> filter : query.filters().entrySet()) {
            List<String> words = filter.getValue();
            boolean matches =
                    switch (filter.getKey()) {
                        case "id" -> words.stream().anyMatch(container.id()::startsWith);
                        case "name" ->
                                words.stream()
                                        .anyMatch(word ->
                                                NameFilters.container(word, container.name()));
                        default -> false;
                    };
            if (!matches && !words.isEmpty()) {
                return false;
            }
        }
        return true;
    }

    private static Entry unknown(String node, Placement container) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Id", container.id());
        members.put("Names", List.of("/" + container.name()));
        members.put("Image", "");
        members.put("ImageID", "");
        members.put("Command", "");
        members.put("Created", 0L);
        members.put("Ports", List.of());
        members.put("Labels", Map.of());
        members.put("State", UNKNOWN);
        members.put("Status", "Unknown: node '%s' does not answer".formatted(node));
        members.put("HostConfig", Map.of("NetworkMode", "default"));
        members.put("NetworkSettings", Map.of("Networks", Map.of()));
        members.put("Mounts", List.of());
        return new Entry(node, container.id(), members);
    }

    /**
     * Removes a listed container; see {@link Engine#remove}.
     *
     * @throws CommandException if its node refuses or does not answer
     */
    public void remove(Entry container, boolean force) throws InterruptedException {
        cluster.engine(container.node()).remove(container.id(), force);
    }
}
