package io.queztl.cli.vm;

import io.queztl.api.HostUsage;
import io.queztl.api.VmInfo;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.NodeColumn;
import io.queztl.vmm.config.MemorySize;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl top}: the host CPU and memory that VMs use. */
@Command(
        name = "top",
        description = {
            "Shows the host CPU (100 %% is one core) and memory that running VMs use. On a terminal,"
                    + " it refreshes until Ctrl-C."
        },
        mixinStandardHelpOptions = true)
final class TopCommand extends NodeCommand {
    private static final String FORMAT = "%-20s %s%8s %8s %10s %10s%n";
    private static final String CLEAR = "\033[H\033[J";

    @Option(
            names = {"-d", "--delay"},
            paramLabel = "SECONDS",
            description = "time between two refreshes (default: ${DEFAULT-VALUE})")
    private int delay = 2;

    @Option(
            names = "--once",
            description = "print one table, which is the default without a terminal")
    private boolean once;

    TopCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {

        PrintStream out = new PrintStream(io.out(), false, StandardCharsets.UTF_8);
        boolean again = !once && io.onTerminal();
        Map<String, Sample> before = sample();
        do {
            TimeUnit.SECONDS.sleep(Math.clamp(delay, 1, 3600));
            Map<String, Sample> now = sample();
            NodeColumn nodes =
                    NodeColumn.of(
                            home, now.values().stream().map(each -> each.vm().node()).toList());
            out.print(again ? CLEAR : "");
            out.printf(FORMAT, "NAME", nodes.heading(), "PID", "CPU", "RESIDENT", "MEMORY");
            for (Map.Entry<String, Sample> each : now.entrySet()) {
                Sample sample = each.getValue();
                VmInfo vm = sample.vm();
                out.printf(
                        Locale.ROOT,
                        FORMAT,
                        vm.name(),
                        nodes.cell(vm.node()),
                        vm.pid(),
                        "%.0f%%".formatted(sample.loadSince(before.get(each.getKey())) * 100),
                        (sample.usage().residentBytes() >> 20) + "M",
                        vm.memoryBytes() == null ? "-" : MemorySize.format(vm.memoryBytes()));
            }
            out.flush();
            before = now;
        } while (again && !out.checkError());
        return 0;
    }

    private record Sample(VmInfo vm, HostUsage usage, long nanos) {
        /** Returns the cores that the process has used; 0 without an earlier sample. */
        double loadSince(@Nullable Sample earlier) {
            if (earlier == null) {
                return 0;
            }
            double used = Math.max(usage.cpuSeconds() - earlier.usage.cpuSeconds(), 0);
            return used / ((nanos - earlier.nanos) / 1e9);
        }
    }

    /** Returns the samples in the order of the list, by node and pid. */
    private Map<String, Sample> sample() throws IOException {
        Map<String, Sample> all = new LinkedHashMap<>();
        for (VmInfo vm : node().list(false)) {
            if (vm.pid() != null) {
                try {
                    HostUsage usage = node().usage(vm.key());
                    all.put(vm.node() + "/" + vm.pid(), new Sample(vm, usage, System.nanoTime()));
                } catch (CommandException e) {
                    // It has just ended, or its node has fallen silent.
                }
            }
        }
        return all;
    }
}
