package io.queztl.cli.vm;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.HostUsage;
import io.queztl.node.Vms;
import io.queztl.vmm.config.MemorySize;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl top}: what VMs take of the host, now. */
@Command(
        name = "top",
        description = {
            "Shows what running VMs take of the host: CPU, where 100 %% is one core, and memory. On a"
                    + " terminal it goes on until Ctrl-C."
        },
        mixinStandardHelpOptions = true)
final class TopCommand implements Callable<Integer> {
    private static final String FORMAT = "%-20s %8s %8s %10s %10s%n";
    private static final String CLEAR = "\033[H\033[J";

    private final HostIo io;

    @Option(
            names = {"-d", "--delay"},
            paramLabel = "SECONDS",
            description = "between two looks (default: ${DEFAULT-VALUE})")
    private int delay = 2;

    @Option(names = "--once", description = "look once, as is done where there is no terminal")
    private boolean once;

    TopCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Vms vms = Vms.of(Home.current());
        PrintStream out = new PrintStream(io.out(), false, StandardCharsets.UTF_8);
        boolean again = !once && io.onTerminal();
        Map<Long, HostUsage> before = look(vms);
        long time = System.nanoTime();
        do {
            TimeUnit.SECONDS.sleep(Math.clamp(delay, 1, 3600));
            Map<Long, HostUsage> now = look(vms);
            double seconds = (System.nanoTime() - time) / 1e9;
            time = System.nanoTime();
            out.print(again ? CLEAR : "");
            out.printf(FORMAT, "NAME", "PID", "CPU", "RESIDENT", "MEMORY");
            for (Vms.Line vm : vms.list(false)) {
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

    private static Map<Long, HostUsage> look(Vms vms) throws IOException {
        Map<Long, HostUsage> all = new HashMap<>();
        for (Vms.Line vm : vms.list(false)) {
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
