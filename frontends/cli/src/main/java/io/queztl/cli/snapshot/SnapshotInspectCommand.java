package io.queztl.cli.snapshot;

import io.queztl.api.SnapshotDetails;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import io.queztl.store.snapshot.SnapshotManifest;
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
        description = "Shows the contents of a snapshot.",
        mixinStandardHelpOptions = true)
final class SnapshotInspectCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(
            paramLabel = "SNAPSHOT",
            description = "the snapshot; 'queztl snapshot ls' lists them")
    private String name = "";

    @Option(
            names = "--json",
            description = "print JSON with the VM's full description and the size of each file")
    private boolean json;

    SnapshotInspectCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() {
        SnapshotDetails snapshot = Nodes.of(home).snapshots().inspect(name);
        SortedMap<String, Long> files = snapshot.files();
        String parent = snapshot.parent();
        PrintStream out = io.lines();
        Map<String, @Nullable Object> description = VmSpecJson.members(snapshot.spec(), home);
        if (json) {
            Map<String, @Nullable Object> all = new LinkedHashMap<>();
            all.put("name", name);
            all.put("version", SnapshotManifest.VERSION);
            all.put("vm", snapshot.vm());
            all.put("taken", snapshot.taken().toString());
            if (snapshot.queztl() != null) {
                all.put("queztl", snapshot.queztl());
            }
            all.put("piped", snapshot.piped());
            all.put("spec", description);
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
        if (description.get("devices") instanceof List<?> devices) {
            devices.forEach(device -> out.println("device: " + summary(device)));
        }
        files.forEach((file, bytes) -> out.printf("file: %s, %d KiB%n", file, bytes + 1023 >> 10));
        return ExitStatus.OK;
    }

    /** Returns a device's kind and its simple settings on one line. */
    private static String summary(@Nullable Object device) {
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
