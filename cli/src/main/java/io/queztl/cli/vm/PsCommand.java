package io.queztl.cli.vm;

import io.queztl.api.CheckpointInfo;
import io.queztl.api.VmInfo;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.ListOptions;
import io.queztl.cli.common.NodeColumn;
import io.queztl.vmm.config.MemorySize;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code queztl ps}: lists VMs. */
@Command(
        name = "ps",
        description =
                "Lists this user's running virtual machines; in a cluster, those of all nodes.",
        mixinStandardHelpOptions = true)
final class PsCommand extends NodeCommand {
    private static final String FORMAT = "%-20s %s%8s %-8s %5s %8s %10s%s%s%n";

    @Option(
            names = {"-a", "--all"},
            description = "also list the stopped persistent VMs")
    private boolean all;

    @Mixin private ListOptions form = new ListOptions();

    PsCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException {
        List<VmInfo> vms = node().list(all);
        PrintStream out = io.lines();
        if (form.json) {
            out.println(Json.write(vms.stream().map(RecordJson.PLAIN::write).toList()));
            return 0;
        }
        if (form.quiet) {
            vms.forEach(vm -> out.println(vm.name()));
            return 0;
        }
        NodeColumn nodes = NodeColumn.of(home, vms.stream().map(VmInfo::node).toList());
        // The column exists only if a VM fails over.
        String checkpoints = vms.stream().anyMatch(vm -> vm.checkpoint() != null) ? " %10s" : "";
        out.printf(
                FORMAT,
                "NAME",
                nodes.heading(),
                "PID",
                "STATE",
                "CPUS",
                "MEMORY",
                "UPTIME",
                checkpoints.formatted("CHECKPOINT"),
                "");
        for (VmInfo vm : vms) {
            out.printf(
                    FORMAT,
                    vm.name(),
                    nodes.cell(vm.node()),
                    text(vm.pid()),
                    vm.state(),
                    text(vm.cpus()),
                    vm.memoryBytes() == null ? "-" : MemorySize.format(vm.memoryBytes()),
                    vm.uptimeSeconds() == null ? "-" : uptime(vm.uptimeSeconds()),
                    checkpoints.formatted(age(vm.checkpoint())),
                    remark(vm));
        }
        return 0;
    }

    private static String age(@Nullable CheckpointInfo checkpoint) {
        if (checkpoint == null) {
            return "-";
        }
        String age = checkpoint.ageSeconds() == null ? "none" : uptime(checkpoint.ageSeconds());
        return checkpoint.problem() == null ? age : age + "!";
    }

    private static String remark(VmInfo vm) {
        if (vm.reason() != null) {
            return "  " + vm.reason();
        }
        if (vm.ended() == null) {
            List<String> known = new ArrayList<>(vm.ports() == null ? List.of() : vm.ports());
            Stream.of(vm.health(), vm.outcome()).filter(Objects::nonNull).forEach(known::add);
            return known.isEmpty() ? "" : "  " + String.join(", ", known);
        }
        long ago = Duration.between(Instant.parse(vm.ended()), Instant.now()).toSeconds();
        return "  status %d, %s ago".formatted(vm.status(), uptime(Math.max(ago, 0)));
    }

    private static String text(@Nullable Object value) {
        return value == null ? "-" : value.toString();
    }

    /** Such as {@code 75s}, {@code 12m05s}, {@code 3h04m}, {@code 5d02h}. */
    static String uptime(long seconds) {
        if (seconds < 100) {
            return seconds + "s";
        }
        if (seconds < 6000) {
            return "%dm%02ds".formatted(seconds / 60, seconds % 60);
        }
        return seconds < 360_000
                ? "%dh%02dm".formatted(seconds / 3600, seconds / 60 % 60)
                : "%dd%02dh".formatted(seconds / 86_400, seconds / 3600 % 24);
    }
}
