package io.queztl.docker.container;

import io.queztl.api.VmInfo;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.cluster.ContainerQuery;
import io.queztl.docker.cluster.Engines;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** {@code GET /containers/json}: the containers that match the filters of a request. */
public final class ContainerList {
    private ContainerList() {}

    static void send(HttpExchange exchange, Containers containers, Engines engines)
            throws DockerException, IOException, InterruptedException {
        Filters filters =
                Filters.of(
                        exchange,
                        "id",
                        "name",
                        "label",
                        "label!",
                        "status",
                        "ancestor",
                        "exited",
                        "before",
                        "since",
                        "network",
                        "publish",
                        "expose",
                        "volume",
                        "health",
                        "is-task");
        long most = exchange.number("limit", 0);
        List<Instant> before = creationTimes(filters.values("before"), containers, engines);
        List<Instant> since = creationTimes(filters.values("since"), containers, engines);
        ContainerQuery query =
                new ContainerQuery(
                        filters.all(),
                        before.isEmpty() ? null : Collections.min(before),
                        since.isEmpty() ? null : Collections.max(since),
                        exchange.flag("all") || most > 0 || !filters.values("status").isEmpty(),
                        exchange.flag("size"));
        List<Container> here = containers.list();
        List<Map<String, @Nullable Object>> lines = matching(containers, here, query);
        containers.listMigrated(query, here).forEach(each -> lines.add(each.members()));
        List<Map<String, @Nullable Object>> unstored = new ArrayList<>();
        for (UnstoredContainers.Listed each : containers.unstored().list()) {
            if (each.facts().matches(query, filters)) {
                unstored.add(each.line());
            }
        }
        lines.addAll(retainByEntry(unstored, filters));
        // The sort is stable, which preserves the order within one second.
        lines.sort(Comparator.comparingLong(ContainerList::created).reversed());
        exchange.json(200, most > 0 && most < lines.size() ? lines.subList(0, (int) most) : lines);
    }

    /** When the container of an entry was created, in seconds since 1970. */
    private static long created(Map<String, @Nullable Object> line) {
        return line.get("Created") instanceof Long seconds ? seconds : 0;
    }

    private static List<Instant> creationTimes(
            List<String> names, Containers containers, Engines engines)
            throws DockerException, InterruptedException {
        List<Instant> times = new ArrayList<>();
        for (String name : names) {
            times.add(
                    containers.findUnstored(name) instanceof ContainerFacts facts
                            ? facts.created()
                            : engines.get(name).state().created());
        }
        return times;
    }

    /** The entries of those containers of this node that match a query. */
    public static List<Map<String, @Nullable Object>> matching(
            Containers containers, List<Container> candidates, ContainerQuery query)
            throws DockerException, IOException {
        Filters filters = Filters.of(query.filters());
        List<Container> requested = new ArrayList<>();
        for (Container each : candidates) {
            if (ContainerFacts.of(each, containers.networks(), filters).matches(query, filters)) {
                requested.add(each);
            }
        }
        return retainByEntry(lines(containers, requested, query.sizes()), filters);
    }

    /** Applies the filters on the state and the ports. */
    private static List<Map<String, @Nullable Object>> retainByEntry(
            List<Map<String, @Nullable Object>> lines, Filters filters) throws DockerException {
        lines.removeIf(line -> !filters.any("status", status -> status.equals(line.get("State"))));
        retainByPort(lines, filters.values("publish"), "PublicPort");
        retainByPort(lines, filters.values("expose"), "PrivatePort");
        return lines;
    }

    /** Applies a filter whose values are {@code PORT[-PORT][/PROTOCOL]}. */
    private static void retainByPort(
            List<Map<String, @Nullable Object>> lines, List<String> values, String member)
            throws DockerException {
        if (values.isEmpty()) {
            return;
        }
        List<Predicate<Map<String, @Nullable Object>>> tests = new ArrayList<>();
        for (String value : values) {
            String[] parts = PortBindings.withProtocol(value).split("/", 2);
            PortBindings.Range range = PortBindings.Range.parse(parts[0], 1);
            tests.add(port ->
                    parts[1].equals(port.get("Type"))
                            && port.get(member) instanceof Integer number
                            && number >= range.first()
                            && number <= range.last());
        }
        for (Iterator<Map<String, @Nullable Object>> each = lines.iterator(); each.hasNext(); ) {
            List<JsonObject> ports = new JsonObject(each.next()).objects("Ports");
            if (tests.stream()
                    .noneMatch(test -> ports.stream().map(JsonObject::members).anyMatch(test))) {
                each.remove();
            }
        }
    }

    /** The entries of a list of containers, optionally with their sizes. */
    public static List<Map<String, @Nullable Object>> lines(
            Containers containers, List<Container> requested, boolean sizes)
            throws DockerException, IOException {
        Map<String, VmInfo> known = new HashMap<>();
        for (VmInfo line : containers.node().list(true)) {
            if (line.id() != null) {
                known.put(line.id(), line);
            }
        }
        List<Map<String, @Nullable Object>> lines = new ArrayList<>();
        Views views = new Views(containers);
        for (Container each : requested) {
            if (known.containsKey(each.id())) {
                lines.add(views.line(each, known.get(each.id())));
                if (sizes) {
                    DiskUsage.addTo(lines.getLast(), each, containers.images());
                }
            }
        }
        return lines;
    }
}
