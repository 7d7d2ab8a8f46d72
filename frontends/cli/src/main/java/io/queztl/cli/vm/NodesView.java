package io.queztl.cli.vm;

import io.queztl.api.Node;
import io.queztl.api.control.Operation;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.Table;
import io.queztl.machine.node.NodeActivity;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Shows what the nodes of a distributed VM wait for, for {@code queztl top VM}. */
final class NodesView {
    private static final int HOTTEST = 12;

    private final Node node;
    private final String vm;

    /** A page's faults on all nodes. */
    private static final class Heat {
        final NodeActivity.HotPage page;
        int nodes;
        long faults;

        Heat(NodeActivity.HotPage page) {
            this.page = page;
        }
    }

    NodesView(Node node, String vm) {
        this.node = node;
        this.vm = vm;
    }

    /**
     * Prints the tables after a delay.
     *
     * @param again whether to redraw the screen after each delay, until the output fails
     */
    void show(HostIo io, int delaySeconds, boolean again) throws IOException, InterruptedException {
        PrintStream out = new PrintStream(io.out(), false, StandardCharsets.UTF_8);
        long millis = TimeUnit.SECONDS.toMillis(Math.clamp(delaySeconds, 1, 3600));
        GuestSymbols symbols = null;
        do {
            List<NodeActivity> before = node.call(vm, new Operation.Nodes(1)).nodes();
            long start = System.nanoTime();
            Thread.sleep(millis);
            List<NodeActivity> now = node.call(vm, new Operation.Nodes(millis)).nodes();
            double seconds = (System.nanoTime() - start) / 1e9;
            out.print(again ? LoadView.CLEAR : "");
            nodes(before, now, seconds).print(out);
            out.println();
            // After the first sample, which is not to show the reading of the symbols.
            if (symbols == null) {
                out.flush();
                io.err().println("queztl: reading the symbols of the guest's kernel ...");
                symbols = GuestSymbols.read(node, vm);
            }
            pages(now, symbols).print(out);
            out.flush();
        } while (again && !out.checkError());
    }

    private static Table nodes(List<NodeActivity> before, List<NodeActivity> now, double seconds) {
        Table table =
                new Table()
                        .left("NODE", 12)
                        .right("CPUS", 5)
                        .right("READS/S", 9)
                        .right("WRITES/S", 9)
                        .right("PUSHES/S", 9)
                        .right("WAITING", 8)
                        .right("LATENCY", 9)
                        .right("FOREIGN", 8);
        for (int i = 0; i < Math.min(before.size(), now.size()); i++) {
            NodeActivity old = before.get(i);
            NodeActivity each = now.get(i);
            long reads = each.readFaults() - old.readFaults();
            long writes = each.writeFaults() - old.writeFaults();
            long waited = each.waitNanos() - old.waitNanos();
            table.add(
                    each.name(),
                    each.cpus(),
                    Math.round(reads / seconds),
                    Math.round(writes / seconds),
                    Math.round((each.pushes() - old.pushes()) / seconds),
                    Math.round(waited / 1e7 / seconds / each.cpus()) + "%",
                    reads + writes == 0 ? null : waited / 1000 / (reads + writes) + "us",
                    Table.size(each.foreignBytes()));
        }
        return table;
    }

    private static Table pages(List<NodeActivity> nodes, GuestSymbols symbols) {
        Map<Long, Heat> pages = new HashMap<>();
        for (NodeActivity each : nodes) {
            for (NodeActivity.HotPage page : each.hotPages()) {
                Heat heat = pages.computeIfAbsent(page.physical(), _ -> new Heat(page));
                heat.faults += page.faultsPerSecond();
                heat.nodes++;
            }
        }
        Table table =
                new Table()
                        .left("PAGE", 12)
                        .right("FAULTS/S", 9)
                        .right("NODES", 6)
                        .apart("DATA")
                        .apart("LAST FAULT IN");
        pages.values().stream()
                .sorted(Comparator.comparingLong(heat -> -heat.faults))
                .limit(HOTTEST)
                .forEach(heat ->
                        table.add(
                                "0x%x".formatted(heat.page.physical()),
                                heat.faults,
                                heat.nodes,
                                symbols.data(heat.page.linear()),
                                symbols.code(heat.page.rip())));
        return table;
    }
}
