package io.queztl.cli.cluster;

import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.spec.NodeLabels;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import io.queztl.store.cluster.MemberFile;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl cluster status}. */
@Command(
        name = "status",
        description = "Lists the nodes as this one sees them, also without a quorum.",
        mixinStandardHelpOptions = true)
final class StatusCommand implements Callable<Integer> {
    private static final List<String> HEADING =
            List.of(
                    "NAME",
                    "ADDRESS",
                    "ROLE",
                    "STATE",
                    "VERSION",
                    "VCPUS/CPUS",
                    "FREE/MEMORY",
                    "VMS");

    private final Home home;
    private final HostIo io;

    @Option(names = "--json", description = "print a JSON object")
    private boolean json;

    StatusCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() {
        ClusterStatus status = ClusterCommands.ofMember(home).status();
        if (status == null) {
            throw MemberFile.notAMember();
        }
        if (json) {
            io.lines().println(Json.write(RecordJson.PLAIN.write(status)));
            return ExitStatus.OK;
        }
        boolean labelled = status.nodes().stream().anyMatch(node -> !node.labels().isEmpty());
        List<List<String>> rows = new ArrayList<>(List.of(with(HEADING, labelled ? "LABELS" : "")));
        status.nodes().forEach(node -> rows.add(with(row(node), NodeLabels.text(node.labels()))));
        print(io, rows);
        for (NodeInfo node : status.nodes()) {
            if (node.problem() != null) {
                io.err()
                        .println(
                                "queztl: the data disk of node '%s' has failed: %s."
                                        .formatted(node.name(), node.problem()));
            }
            if (node.version() instanceof String version && QueztlVersion.isTooOld(version)) {
                io.err().println("queztl: " + QueztlVersion.refusal(node.name(), version));
            }
        }
        if (!status.quorum()) {
            io.err()
                    .println(
                            "queztl: the cluster has no quorum, so it refuses changes; VMs keep running. Start the silent voters, or see 'queztl cluster recover --help'.");
        }
        return ExitStatus.OK;
    }

    private static List<String> row(NodeInfo node) {
        if (!node.reachable()) {
            return List.of(
                    node.name(), node.address(), node.role(), "unreachable", "-", "-", "-", "-");
        }
        return List.of(
                node.name(),
                node.address(),
                node.role(),
                node.problem() != null ? "failed" : node.drained() ? "drained" : "ready",
                Objects.requireNonNullElse(node.version(), "-"),
                node.usedCpus() + "/" + node.cpus(),
                (node.freeMemoryBytes() >> 20) + "/" + (node.memoryBytes() >> 20) + " MiB",
                Integer.toString(node.vms()));
    }

    private static List<String> with(List<String> row, String last) {
        return Stream.concat(row.stream(), Stream.of(last)).toList();
    }

    /** Prints rows of equal length in aligned columns. */
    static void print(HostIo io, List<List<String>> rows) {
        int[] widths = new int[rows.getFirst().size()];
        for (List<String> row : rows) {
            for (int i = 0; i < widths.length; i++) {
                widths[i] = Math.max(widths[i], row.get(i).length());
            }
        }
        for (List<String> row : rows) {
            StringBuilder line = new StringBuilder();
            for (int i = 0; i < widths.length; i++) {
                line.append(row.get(i)).repeat(' ', widths[i] - row.get(i).length() + 2);
            }
            io.lines().println(line.toString().stripTrailing());
        }
    }
}
