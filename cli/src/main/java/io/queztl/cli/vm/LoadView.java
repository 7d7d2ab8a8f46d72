package io.queztl.cli.vm;

import io.queztl.api.HostUsage;
import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.Table;
import io.queztl.store.cluster.MemberFile;
import io.queztl.vmm.config.MemorySize;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Samples the load of all running VMs, for {@code top} and {@code stats}. */
final class LoadView {
    static final String CLEAR = "\033[H\033[J";

    private final Node node;
    private final boolean traffic;

    /**
     * The load of one VM.
     *
     * @param cpuPercent since the previous sample; 100 is one core
     * @param traffic null if it was not requested, or the VM does not answer
     */
    record Load(
            String name,
            @Nullable String node,
            long pid,
            double cpuPercent,
            long residentBytes,
            @Nullable Long memoryBytes,
            @Nullable Traffic traffic) {
        /** Returns its object in {@code queztl stats --json}. */
        Map<String, @Nullable Object> json() {
            Map<String, @Nullable Object> members = new LinkedHashMap<>();
            members.put("name", name);
            members.put("node", node);
            members.put("pid", pid);
            members.put("cpuPercent", cpuPercent);
            members.put("residentBytes", residentBytes);
            members.put("memoryBytes", memoryBytes);
            if (traffic != null) {
                members.put("netReceivedBytes", traffic.netReceived);
                members.put("netSentBytes", traffic.netSent);
                members.put("diskReadBytes", traffic.diskRead);
                members.put("diskWrittenBytes", traffic.diskWritten);
            }
            members.values().removeIf(Objects::isNull);
            return members;
        }
    }

    /** The bytes that all devices of a VM have transferred. */
    record Traffic(long netReceived, long netSent, long diskRead, long diskWritten) {}

    private record Sample(VmInfo vm, long pid, HostUsage usage, long nanos) {}

    /**
     * @param traffic whether to ask each VM for its traffic
     */
    LoadView(Node node, boolean traffic) {
        this.node = node;
        this.traffic = traffic;
    }

    /**
     * Prints the load after a delay.
     *
     * @param again whether to redraw the screen after each delay, until the output fails
     */
    void show(
            HostIo io, int delaySeconds, boolean again, BiConsumer<List<Load>, PrintStream> printer)
            throws IOException, InterruptedException {
        PrintStream out = new PrintStream(io.out(), false, StandardCharsets.UTF_8);
        Map<String, Sample> before = sample();
        do {
            TimeUnit.SECONDS.sleep(Math.clamp(delaySeconds, 1, 3600));
            Map<String, Sample> now = sample();
            List<Load> loads = new ArrayList<>();
            for (Map.Entry<String, Sample> each : now.entrySet()) {
                loads.add(load(each.getValue(), before.get(each.getKey())));
            }
            out.print(again ? CLEAR : "");
            printer.accept(loads, out);
            out.flush();
            before = now;
        } while (again && !out.checkError());
    }

    /** Returns the samples in the order of the list, by node and pid. */
    private Map<String, Sample> sample() throws IOException {
        Map<String, Sample> all = new LinkedHashMap<>();
        for (VmInfo vm : node.list(false)) {
            if (vm.pid() instanceof Long pid) {
                try {
                    HostUsage usage = node.usage(vm.key());
                    all.put(vm.node() + "/" + pid, new Sample(vm, pid, usage, System.nanoTime()));
                } catch (CommandException e) {
                    // It has just ended, or its node has fallen silent.
                }
            }
        }
        return all;
    }

    private Load load(Sample now, @Nullable Sample earlier) {
        double cores =
                earlier == null
                        ? 0
                        : Math.max(now.usage.cpuSeconds() - earlier.usage.cpuSeconds(), 0)
                                / ((now.nanos - earlier.nanos) / 1e9);
        VmInfo vm = now.vm;
        return new Load(
                vm.name(),
                vm.node(),
                now.pid,
                Math.round(cores * 1000) / 10.0,
                now.usage.residentBytes(),
                vm.memoryBytes(),
                traffic ? traffic(vm) : null);
    }

    private @Nullable Traffic traffic(VmInfo vm) {
        try {
            List<Operation.Way> ways = node.call(vm.key(), new Operation.Traffic()).ways();
            return new Traffic(
                    sum(ways, "receive"), sum(ways, "send"), sum(ways, "read"), sum(ways, "write"));
        } catch (CommandException e) {
            return null;
        }
    }

    private static long sum(List<Operation.Way> ways, String direction) {
        return ways.stream()
                .filter(each -> each.way().equals(direction))
                .mapToLong(Operation.Way::bytes)
                .sum();
    }

    /** Returns the table of some loads. */
    Table table(List<Load> loads, Home home) {
        Table table =
                new Table()
                        .left("NAME", 20)
                        .left("NODE", 0)
                        .onlyIf(MemberFile.exists(home))
                        .right("PID", 8)
                        .right("CPU", 8)
                        .right("RESIDENT", 10)
                        .right("MEMORY", 10);
        for (String heading : List.of("NET-IN", "NET-OUT", "READ", "WRITTEN")) {
            table.right(heading, 8).onlyIf(traffic);
        }
        for (Load load : loads) {
            Traffic bytes = load.traffic;
            table.add(
                    load.name,
                    load.node,
                    load.pid,
                    Math.round(load.cpuPercent) + "%",
                    (load.residentBytes >> 20) + "M",
                    load.memoryBytes == null ? null : MemorySize.format(load.memoryBytes),
                    bytes == null ? null : Table.size(bytes.netReceived),
                    bytes == null ? null : Table.size(bytes.netSent),
                    bytes == null ? null : Table.size(bytes.diskRead),
                    bytes == null ? null : Table.size(bytes.diskWritten));
        }
        return table;
    }
}
