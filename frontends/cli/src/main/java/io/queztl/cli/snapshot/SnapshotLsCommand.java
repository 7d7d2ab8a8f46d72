package io.queztl.cli.snapshot;

import io.queztl.api.SnapshotInfo;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.ListOptions;
import io.queztl.cli.common.NodeColumn;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import io.queztl.vmm.config.MemorySize;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code queztl snapshot ls}. */
@Command(name = "ls", description = "Lists snapshots.", mixinStandardHelpOptions = true)
final class SnapshotLsCommand implements Callable<Integer> {
    private static final String FORMAT = "%-24s %s%-20s %-20s %8s %10s  %s%n";

    private final Home home;
    private final HostIo io;

    @Mixin private ListOptions form = new ListOptions();

    SnapshotLsCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() {
        PrintStream out = io.lines();
        List<SnapshotInfo> all = new ArrayList<>(Nodes.of(home).snapshots().list());
        if (form.quiet) {
            all.forEach(snapshot -> out.println(snapshot.name()));
            return ExitStatus.OK;
        }
        all.sort(Comparator.comparing(snapshot -> snapshot.damaged() != null));
        for (SnapshotInfo snapshot : all) {
            if (snapshot.damaged() != null) {
                io.err().println("queztl: " + snapshot.damaged());
            }
        }
        if (form.json) {
            out.println(Json.write(all.stream().map(SnapshotLsCommand::members).toList()));
            return ExitStatus.OK;
        }
        NodeColumn nodes = NodeColumn.of(home, all.stream().map(SnapshotInfo::node).toList());
        out.printf(FORMAT, "NAME", nodes.heading(), "VM", "TAKEN", "MEMORY", "ON DISK", "PARENT");
        for (SnapshotInfo snapshot : all) {
            if (snapshot.damaged() != null) {
                out.printf("%-24s %sdamaged%n", snapshot.name(), nodes.cell(snapshot.node()));
                continue;
            }
            out.printf(
                    Locale.ROOT,
                    FORMAT,
                    snapshot.name(),
                    nodes.cell(snapshot.node()),
                    snapshot.vm(),
                    snapshot.taken(),
                    MemorySize.format(snapshot.memoryBytes()),
                    (snapshot.addedBytes() >> 20) + " MiB",
                    Objects.requireNonNullElse(snapshot.parent(), "-"));
        }
        return ExitStatus.OK;
    }

    private static Map<String, @Nullable Object> members(SnapshotInfo snapshot) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        if (snapshot.node() != null) {
            members.put("node", snapshot.node());
        }
        if (snapshot.damaged() != null) {
            members.put("damaged", snapshot.damaged());
            members.put("name", snapshot.name());
            return members;
        }
        members.put("name", snapshot.name());
        members.put("vm", snapshot.vm());
        members.put("vmId", snapshot.vmId());
        members.put("taken", snapshot.taken().toString());
        members.put("memoryBytes", snapshot.memoryBytes());
        members.put("bytes", snapshot.bytes());
        members.put("addedBytes", snapshot.addedBytes());
        members.put("parent", snapshot.parent());
        return members;
    }
}
