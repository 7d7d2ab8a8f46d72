package io.queztl.cli.vm;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.Table;
import io.queztl.node.LoadSampler;
import io.queztl.node.LoadSampler.Load;
import io.queztl.node.LoadSampler.Traffic;
import io.queztl.node.Nodes;
import io.queztl.vmm.config.MemorySize;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Prints the load of all running VMs, for {@code top} and {@code stats}. */
final class LoadView {
    static final String CLEAR = "\033[H\033[J";

    private final Node node;
    private final boolean traffic;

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
        LoadSampler sampler = new LoadSampler(node, traffic);
        sampler.next();
        do {
            TimeUnit.SECONDS.sleep(Math.clamp(delaySeconds, 1, 3600));
            List<Load> loads = sampler.next();
            out.print(again ? CLEAR : "");
            printer.accept(loads, out);
            out.flush();
        } while (again && !out.checkError());
    }

    /** Returns the object of a VM in {@code queztl stats --json}. */
    static Map<String, @Nullable Object> json(Load load) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("name", load.vm().name());
        members.put("node", load.vm().node());
        members.put("pid", load.vm().pid());
        members.put("cpuPercent", load.cpuPercent());
        members.put("residentBytes", load.residentBytes());
        members.put("memoryBytes", load.vm().memoryBytes());
        if (load.total() instanceof Traffic total) {
            members.put("netReceivedBytes", total.netReceived());
            members.put("netSentBytes", total.netSent());
            members.put("diskReadBytes", total.diskRead());
            members.put("diskWrittenBytes", total.diskWritten());
        }
        members.values().removeIf(Objects::isNull);
        return members;
    }

    /** Returns the table of some loads. */
    Table table(List<Load> loads, Home home) {
        Table table =
                new Table()
                        .left("NAME", 20)
                        .left("NODE", 0)
                        .onlyIf(Nodes.mayBeMember(home))
                        .right("PID", 8)
                        .right("CPU", 8)
                        .right("RESIDENT", 10)
                        .right("MEMORY", 10);
        for (String heading : List.of("NET-IN", "NET-OUT", "READ", "WRITTEN")) {
            table.right(heading, 8).onlyIf(traffic);
        }
        for (Load load : loads) {
            Traffic bytes = load.total();
            VmInfo vm = load.vm();
            table.add(
                    vm.name(),
                    vm.node(),
                    vm.pid(),
                    Math.round(load.cpuPercent()) + "%",
                    (load.residentBytes() >> 20) + "M",
                    vm.memoryBytes() == null ? null : MemorySize.format(vm.memoryBytes()),
                    bytes == null ? null : Table.size(bytes.netReceived()),
                    bytes == null ? null : Table.size(bytes.netSent()),
                    bytes == null ? null : Table.size(bytes.diskRead()),
                    bytes == null ? null : Table.size(bytes.diskWritten()));
        }
        return table;
    }
}
