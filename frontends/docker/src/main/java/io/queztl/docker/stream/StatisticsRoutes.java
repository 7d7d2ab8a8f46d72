package io.queztl.docker.stream;

import io.queztl.api.HostUsage;
import io.queztl.api.VmInfo;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** {@code docker stats}: the resource usage of containers. */
public final class StatisticsRoutes {
    /** Asking the guest takes its CPU time, so that is done once for this many samples. */
    private static final int SAMPLES_PER_QUERY = 5;

    private final Containers containers;

    private StatisticsRoutes(Containers containers) {
        this.containers = containers;
    }

    public static void addTo(Routes routes, Containers containers) {
        StatisticsRoutes all = new StatisticsRoutes(containers);
        routes.add("GET", "/containers/{id}/stats", all::statistics);
    }

    private void statistics(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(exchange);
        boolean again = !exchange.has("stream") || exchange.flag("stream");
        // Before the response begins: from then on, Docker's client waits only 2 s for a sample.
        CgroupUsage guest = CgroupUsage.read(containers, container);
        AtomicBoolean left = new AtomicBoolean();
        try (OutputStream out = exchange.stream("application/json")) {
            exchange.onDisconnect(() -> left.set(true));
            HostUsage before = usage(container);
            long samples = 0;
            do {
                if (++samples % SAMPLES_PER_QUERY == 0) {
                    guest = CgroupUsage.read(containers, container);
                    before = usage(container);
                }
                if (before != null && !exchange.flag("one-shot")) {
                    TimeUnit.SECONDS.sleep(1);
                }
                HostUsage now = usage(container);
                out.write(
                        (Json.write(statistics(container, before, now, guest)) + "\n")
                                .getBytes(StandardCharsets.UTF_8));
                before = now;
            } while (again && !left.get() && container.vm().running());
        }
    }

    private @Nullable HostUsage usage(Container container) {
        VmInfo line = containers.node().find(container.id());
        Long pid = line == null ? null : line.pid();
        try {
            return pid == null ? null : HostUsage.of(pid);
        } catch (IOException e) {
            return null; // it has just ended
        }
    }

    /** The guest's disk and network traffic so far; empty if it has just exited. */
    private List<Operation.Way> traffic(Container container) {
        try {
            return containers.node().call(container.id(), new Operation.Traffic()).ways();
        } catch (CommandException e) {
            return List.of();
        }
    }

    private static Map<String, Object> networks(List<Operation.Way> traffic) {
        Map<String, Map<String, Object>> all = new TreeMap<>();
        for (Operation.Way way : traffic) {
            if (way.device().startsWith("net")) {
                String direction = way.way().equals("send") ? "tx" : "rx";
                long packets = way.counts().stream().mapToLong(Long::longValue).sum();
                Map<String, Object> card =
                        all.computeIfAbsent(
                                way.device().replace("net", "eth"), name -> new TreeMap<>());
                card.put(direction + "_bytes", way.bytes());
                card.put(direction + "_packets", packets);
            }
        }
        return new LinkedHashMap<>(all);
    }

    private static Map<String, Object> disks(List<Operation.Way> traffic) {
        List<Object> bytes = new ArrayList<>();
        for (Operation.Way way : traffic) {
            if (way.device().startsWith("disk") && !way.way().equals("flush")) {
                bytes.add(Map.of("op", way.way(), "value", way.bytes()));
            }
        }
        return Map.of("io_service_bytes_recursive", bytes);
    }

    /** The CPU usage of the VM's process, and the guest's memory, tasks and I/O. */
    private Map<String, Object> statistics(
            Container container,
            @Nullable HostUsage before,
            @Nullable HostUsage now,
            @Nullable CgroupUsage guest) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("read", Instant.now().toString());
        members.put("preread", Instant.now().minusSeconds(1).toString());
        members.put("id", container.id());
        members.put("name", "/" + container.vm().title());
        members.put("num_procs", 0);
        members.put(
                "pids_stats",
                now == null || guest == null ? Map.of() : Map.of("current", guest.tasks()));
        List<Operation.Way> traffic = now == null ? List.of() : traffic(container);
        members.put("blkio_stats", disks(traffic));
        members.put("networks", networks(traffic));
        members.put("storage_stats", Map.of());
        long clock = System.nanoTime();
        members.put("cpu_stats", processor(now, clock));
        members.put("precpu_stats", processor(before, clock - TimeUnit.SECONDS.toNanos(1)));
        members.put("memory_stats", now == null ? Map.of() : memory(container, now, guest));
        return members;
    }

    /** The memory of the container's cgroup, or else that of the VM's process. */
    private Map<String, Object> memory(
            Container container, HostUsage host, @Nullable CgroupUsage guest) {
        if (guest != null) {
            return Map.of(
                    "usage",
                    guest.memoryBytes(),
                    "limit",
                    guest.limitBytes(),
                    "stats",
                    guest.details());
        }
        VmInfo line = containers.node().find(container.id());
        Long limit = line == null ? null : line.memoryBytes();
        return Map.of(
                "usage",
                host.residentBytes(),
                "limit",
                limit == null ? 0 : limit,
                "stats",
                Map.of());
    }

    private static Map<String, Object> processor(@Nullable HostUsage usage, long clock) {
        int cpus = Runtime.getRuntime().availableProcessors();
        if (usage == null) {
            return Map.of("cpu_usage", Map.of("total_usage", 0));
        }
        return Map.of(
                "cpu_usage",
                Map.of("total_usage", (long) (usage.cpuSeconds() * 1e9)),
                "system_cpu_usage",
                clock * cpus,
                "online_cpus",
                cpus,
                "throttling_data",
                Map.of());
    }
}
