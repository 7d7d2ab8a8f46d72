package io.queztl.cli.snapshot;

import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.ListOptions;
import io.queztl.runner.ExitStatus;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.vmm.config.MemorySize;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code queztl snapshot ls}. */
@Command(name = "ls", description = "Lists snapshots.", mixinStandardHelpOptions = true)
final class SnapshotLsCommand implements Callable<Integer> {
    private static final String FORMAT = "%-24s %-20s %-20s %8s %10s  %s%n";

    private final HostIo io;

    @Mixin private ListOptions form = new ListOptions();

    SnapshotLsCommand(HostIo io) {
        this.io = io;
    }

    private record Entry(String name, SnapshotManifest snapshot, int files) {}

    @Override
    public Integer call() {
        SnapshotStore store = SnapshotStore.of(Home.current());
        PrintStream out = io.lines();
        if (form.quiet) {
            store.names().forEach(out::println);
            return ExitStatus.OK;
        }
        Map<String, String> damaged = new TreeMap<>();
        List<Entry> entries = entries(store, damaged);
        Map<String, Long> added = added(store, entries);
        Map<String, String> parents = store.parents();
        if (form.json) {
            List<Map<String, @Nullable Object>> all = new ArrayList<>();
            for (Entry each : entries) {
                Map<String, @Nullable Object> fields = new LinkedHashMap<>();
                fields.put("name", each.name());
                fields.put("vm", each.snapshot().vm());
                fields.put("taken", each.snapshot().taken().toString());
                fields.put("memoryBytes", each.snapshot().spec().memoryBytes());
                fields.put("bytes", store.bytes(each.name()));
                fields.put("addedBytes", added.get(each.name()));
                fields.put("parent", parents.get(each.name()));
                all.add(fields);
            }
            damaged.forEach((name, reason) ->
                    all.add(new TreeMap<>(Map.of("name", name, "damaged", reason))));
            out.println(Json.write(all));
            return ExitStatus.OK;
        }
        out.printf(FORMAT, "NAME", "VM", "TAKEN", "MEMORY", "ON DISK", "PARENT");
        for (Entry each : entries) {
            out.printf(
                    Locale.ROOT,
                    FORMAT,
                    each.name(),
                    each.snapshot().vm(),
                    each.snapshot().taken(),
                    MemorySize.format(each.snapshot().spec().memoryBytes()),
                    "%d MiB".formatted(added.getOrDefault(each.name(), 0L) >> 20),
                    parents.getOrDefault(each.name(), "-"));
        }
        damaged.keySet().forEach(name -> out.printf("%-24s damaged%n", name));
        return ExitStatus.OK;
    }

    private List<Entry> entries(SnapshotStore store, Map<String, String> damaged) {
        List<Entry> entries = new ArrayList<>();
        for (String name : store.names()) {
            try {
                SnapshotManifest snapshot = SnapshotManifest.listed(store.folder(name));
                entries.add(new Entry(name, snapshot, store.sizes(name).size()));
            } catch (CommandException e) {
                // One that cannot be used does not hide the others.
                if (store.has(name)) {
                    damaged.put(name, String.valueOf(e.getMessage()));
                    io.err().println("queztl: " + e.getMessage());
                }
            }
        }
        return entries;
    }

    /** What each takes beyond those that are older: together, what all of them take. */
    private static Map<String, Long> added(SnapshotStore store, List<Entry> entries) {
        List<Entry> oldestFirst = new ArrayList<>(entries);
        // Of the same second, one that is based on another has more files.
        oldestFirst.sort(
                Comparator.comparing((Entry each) -> each.snapshot().taken())
                        .thenComparingInt(Entry::files));
        Set<Object> counted = new HashSet<>();
        Map<String, Long> added = new HashMap<>();
        for (Entry each : oldestFirst) {
            added.put(each.name(), store.bytes(each.name(), counted));
        }
        return added;
    }
}
