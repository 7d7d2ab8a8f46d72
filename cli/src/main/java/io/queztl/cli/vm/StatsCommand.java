package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.api.control.StatisticsReport;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl stats}: the counters of {@code --stats} while the VM runs. */
@Command(
        name = "stats",
        description = "Prints what a running VM has executed, translated and handled so far.",
        mixinStandardHelpOptions = true)
final class StatsCommand extends VmCommand {
    @Option(names = "--json", description = "one JSON object instead of a table")
    private boolean json;

    StatsCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    int run(String vm) throws IOException {
        Operation.Counters result = node().call(vm, new Operation.Statistics());
        StatisticsReport report = StatisticsReport.of(result.sections());
        String text = json ? report.json() : report.table();
        io.out().write(text.getBytes(StandardCharsets.UTF_8));
        return 0;
    }
}
