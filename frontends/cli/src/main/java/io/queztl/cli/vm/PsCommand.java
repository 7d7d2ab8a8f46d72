package io.queztl.cli.vm;

import io.queztl.api.CheckpointInfo;
import io.queztl.api.VmInfo;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.ListOptions;
import io.queztl.cli.common.Table;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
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
    private static final int COMMAND_WIDTH = 30;

    @Option(
            names = {"-a", "--all"},
            description = "also list the stopped persistent VMs")
    private boolean all;

    @Option(
            names = "--no-trunc",
            description = "do not shorten commands, and say why each VM has its accelerator")
    private boolean whole;

    @Mixin private LabelFilter filter = new LabelFilter();

    @Mixin private ListOptions form = new ListOptions();

    PsCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException {
        List<VmInfo> vms = node().list(all).stream().filter(filter.predicate()).toList();
        PrintStream out = io.lines();
        if (form.json) {
            out.println(Json.write(vms.stream().map(RecordJson.PLAIN::write).toList()));
            return 0;
        }
        if (form.quiet) {
            vms.forEach(vm -> out.println(vm.name()));
            return 0;
        }
        table(vms).print(out);
        return 0;
    }

    /** Scripts count the columns, so new ones go last. */
    private Table table(List<VmInfo> vms) {
        Table table =
                new Table()
                        .left("NAME", 20)
                        .left("NODE", 0)
                        .onlyIf(Nodes.mayBeMember(home))
                        .right("PID", 8)
                        .left("STATE", 8)
                        .right("CPUS", 5)
                        .right("MEMORY", 8)
                        .right("UPTIME", 10)
                        .right("CHECKPOINT", 10)
                        .onlyIf(vms.stream().anyMatch(vm -> vm.checkpoint() != null))
                        .apart("PORTS/STATUS")
                        .apart("ACCEL")
                        .apart("IMAGE")
                        .apart("COMMAND");
        for (VmInfo vm : vms) {
            table.add(
                    vm.name(),
                    vm.node(),
                    vm.pid(),
                    vm.state(),
                    vm.cpus(),
                    vm.memoryBytes() == null ? null : MemorySize.format(vm.memoryBytes()),
                    vm.uptimeSeconds() == null ? null : uptime(vm.uptimeSeconds()),
                    age(vm.checkpoint()),
                    remark(vm),
                    accelerator(vm),
                    vm.image(),
                    shortened(vm.command()));
        }
        return table;
    }

    private @Nullable String accelerator(VmInfo vm) {
        return whole && vm.acceleratorReason() != null
                ? "%s (%s)".formatted(vm.accelerator(), vm.acceleratorReason())
                : vm.accelerator();
    }

    private @Nullable String shortened(@Nullable String command) {
        return whole || command == null || command.length() <= COMMAND_WIDTH
                ? command
                : command.substring(0, COMMAND_WIDTH - 3) + "...";
    }

    private static String age(@Nullable CheckpointInfo checkpoint) {
        if (checkpoint == null) {
            return "-";
        }
        String age =
                checkpoint.ageSeconds() == null
                        ? "none"
                        : checkpoint.synchronous() ? "sync" : uptime(checkpoint.ageSeconds());
        return checkpoint.problem() == null ? age : age + "!";
    }

    private static @Nullable String remark(VmInfo vm) {
        if (vm.reason() != null) {
            return vm.reason();
        }
        if (vm.ended() == null) {
            List<String> known = new ArrayList<>(vm.ports() == null ? List.of() : vm.ports());
            Stream.of(vm.health(), vm.outcome()).filter(Objects::nonNull).forEach(known::add);
            return known.isEmpty() ? null : String.join(", ", known);
        }
        long ago = Duration.between(Instant.parse(vm.ended()), Instant.now()).toSeconds();
        String how =
                Objects.equals(vm.status(), ExitStatus.TERMINATED)
                        ? "stopped"
                        : "status " + vm.status();
        return "%s, %s ago".formatted(how, uptime(Math.max(ago, 0)));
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
