package io.queztl.cli.snapshot;

import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.vmm.config.MemorySize;
import java.io.PrintStream;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl snapshot inspect}. */
@Command(
        name = "inspect",
        description = "Says what is in a snapshot.",
        mixinStandardHelpOptions = true)
final class SnapshotInspectCommand implements Callable<Integer> {
    private final HostIo io;

    @Parameters(paramLabel = "SNAPSHOT", description = "as 'queztl snapshot ls' lists it")
    private String name = "";

    @Option(
            names = "--json",
            description = "all of the VM's description, and the bytes of each file on the disk")
    private boolean json;

    SnapshotInspectCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() {
        SnapshotStore store = SnapshotStore.of(Home.current());
        SnapshotManifest snapshot = SnapshotManifest.read(store.folder(name));
        SortedMap<String, Long> files = store.sizes(name);
        String parent = store.parents().get(name);
        PrintStream out = io.lines();
        Map<String, @Nullable Object> members = snapshot.members();
        if (json) {
            Map<String, @Nullable Object> all = new LinkedHashMap<>();
            all.put("name", name);
            all.putAll(members);
            all.put("parent", parent);
            all.put("files", files);
            out.println(Json.write(all));
            return ExitStatus.OK;
        }
        VmSpec spec = snapshot.spec();
        out.println("vm: " + snapshot.vm());
        out.println("taken: " + snapshot.taken());
        out.println("queztl: " + Objects.requireNonNullElse(snapshot.queztl(), "unknown"));
        if (parent != null) {
            out.println("parent: " + parent);
        }
        out.println("vcpus: " + spec.cpus());
        out.println("memory: " + MemorySize.format(spec.memoryBytes()));
        out.println("cpu: " + spec.cpuModel());
        if (members.get("spec") instanceof Map<?, ?> all
                && all.get("devices") instanceof List<?> devices) {
            devices.forEach(device -> out.println("device: " + words(device)));
        }
        files.forEach((file, bytes) -> out.printf("file: %s, %d KiB%n", file, bytes + 1023 >> 10));
        return ExitStatus.OK;
    }

    /** What a device is, and what is said of it in a word or number. */
    private static String words(@Nullable Object device) {
        if (!(device instanceof Map<?, ?> members)) {
            return String.valueOf(device);
        }
        return members.entrySet().stream()
                .filter(each -> !(each.getValue() instanceof List<?>))
                .filter(each -> !Objects.equals(each.getValue(), false))
                .filter(each -> !Objects.equals(each.getValue(), ""))
                .map(each ->
                        each.getKey().equals("kind")
                                ? String.valueOf(each.getValue())
                                : each.getValue() instanceof Map<?, ?> part
                                        ? each.getKey() + "=" + part.get("kind")
                                        : each.getKey() + "=" + each.getValue())
                .collect(Collectors.joining(" "));
    }
}
