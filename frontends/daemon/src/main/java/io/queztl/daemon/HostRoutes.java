package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.access.Role;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.UsableMemory;
import io.queztl.node.space.Category;
import io.queztl.node.space.Inventory;
import io.queztl.node.space.Item;
import io.queztl.node.space.Usage;
import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** {@code /v1/host} and {@code /v1/load}: what this host has, and what the VMs use over time. */
final class HostRoutes {
    private final Home home;
    private final LoadRecorder recorder;

    private HostRoutes(Home home, LoadRecorder recorder) {
        this.home = home;
        this.recorder = recorder;
    }

    static void addTo(Router router, Node node, Home home) {
        HostRoutes all = new HostRoutes(home, new LoadRecorder(node));
        router.add(Role.VIEWER, "GET", "/v1/host", all::host);
        router.add(Role.VIEWER, "GET", "/v1/host/space", all::space);
        router.add(Role.VIEWER, "GET", "/v1/load", all::load);
        router.add(
                Role.VIEWER,
                "GET",
                "/v1/load/history",
                exchange -> all.history(exchange, LoadHistory.ALL));
        router.add(
                Role.VIEWER,
                "GET",
                "/v1/vms/{vm}/history",
                exchange -> all.history(exchange, node.get(exchange.path("vm")).key()));
    }

    private void host(Exchange exchange) throws IOException {
        UsableMemory memory = UsableMemory.measure();
        File data = DataFolder.of(home).toFile();
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("cpus", Runtime.getRuntime().availableProcessors());
        if (recorder.hostCpuPercent() instanceof Long percent) {
            members.put("busyPercent", percent);
        }
        members.put("memoryBytes", memory.totalBytes());
        members.put("freeMemoryBytes", memory.availableBytes());
        members.put("diskBytes", data.getTotalSpace());
        members.put("freeDiskBytes", data.getUsableSpace());
        exchange.json(200, members);
    }

    private void space(Exchange exchange) throws IOException, InterruptedException {
        exchange.request().addIdleTimeoutListener(e -> false); // volumes can have many files
        List<Item> items =
                new Inventory(home, Set.of())
                        .all().stream().filter(item -> !item.paths().isEmpty()).toList();
        Usage usage = new Usage(items);
        List<Map<String, Object>> kinds = new ArrayList<>();
        for (Category kind : Category.values()) {
            List<Item> some = items.stream().filter(item -> item.category() == kind).toList();
            Map<String, Object> members = new LinkedHashMap<>();
            members.put("kind", kind.toString());
            members.put("description", kind.description());
            members.put("count", some.size());
            members.put("bytes", usage.bytes(some));
            members.put(
                    "reclaimableBytes",
                    usage.freedBy(some.stream().filter(item -> item.kept() == null).toList()));
            kinds.add(members);
        }
        exchange.json(200, kinds);
    }

    private void load(Exchange exchange) throws IOException {
        Map<String, Object> members = new TreeMap<>();
        recorder.request()
                .latest()
                .forEach((vm, point) -> members.put(vm, RecordJson.PLAIN.write(point)));
        exchange.json(200, members);
    }

    private void history(Exchange exchange, String key) throws Problem, IOException {
        int most = LoadHistory.RETAINED_SECONDS;
        long now = System.currentTimeMillis();
        long from = now - 1000L * exchange.number("seconds", most, most);
        List<?> points =
                recorder.request().since(key, from).stream().map(RecordJson.PLAIN::write).toList();
        exchange.json(200, Map.of("now", now, "points", points));
    }
}
