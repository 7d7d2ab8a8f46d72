package io.queztl.cli.vm;

import io.queztl.api.VmInfo;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.HostUsage;
import io.queztl.vmm.config.MemorySize;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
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
    private static final String FORMAT = "%-20s %8s %8s %10s %10s%n";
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
        Map<Long, HostUsage> before = sample();
        long time = System.nanoTime();
        do {
            TimeUnit.SECONDS.sleep(Math.clamp(delay, 1, 3600));
            Map<Long, HostUsage> now = sample();
            double seconds = (System.nanoTime() - time) / 1e9;
            time = System.nanoTime();
            out.print(again ? CLEAR : "");
            out.printf(FORMAT, "NAME", "PID", "CPU", "RESIDENT", "MEMORY");
            for (VmInfo vm : node().list(false)) {
                HostUsage usage = vm.pid() == null ? null : now.get(vm.pid());
                if (usage != null) {
                    HostUsage earlier = before.getOrDefault(vm.pid(), usage);
                    double load = (usage.cpuSeconds() - earlier.cpuSeconds()) / seconds;
                    out.printf(
                            Locale.ROOT,
                            FORMAT,
                            vm.name(),
                            vm.pid(),
                            "%.0f%%".formatted(load * 100),
                            (usage.residentBytes() >> 20) + "M",
                            vm.memoryBytes() == null ? "-" : MemorySize.format(vm.memoryBytes()));
                }
            }
            out.flush();
            before = now;
        } while (again && !out.checkError());
        return 0;
    }

    private Map<Long, HostUsage> sample() throws IOException {
        Map<Long, HostUsage> all = new HashMap<>();
        for (VmInfo vm : node().list(false)) {
            if (vm.pid() != null) {
                try {
                    all.put(vm.pid(), HostUsage.of(vm.pid()));
                } catch (IOException e) {
                    // It has just ended.
                }
            }
        }
        return all;
    }
}
