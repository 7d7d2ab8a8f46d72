package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.api.control.StatisticsReport;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl stats}: the load of all VMs, or the counters of {@code --stats} for one. */
@Command(
        name = "stats",
        description = {
            "Shows the CPU load (100 %% is one core), memory, network traffic and disk traffic of all running VMs. On a terminal, it refreshes until Ctrl-C.",
            "With NAME, prints what that VM has executed, translated and handled so far."
        },
        mixinStandardHelpOptions = true)
final class StatsCommand extends NodeCommand {
    private static final int DELAY_SECONDS = 1;

    @Parameters(
            index = "0",
            arity = "0..1",
            paramLabel = "NAME",
            description = "the VM; 'queztl ps' lists them")
    private @Nullable String vm;

    @Option(names = "--json", description = "print JSON once instead of a table")
    private boolean json;

    @Option(
            names = {"--once", "--no-stream"},
            description = "print one table, which is the default without a terminal")
    private boolean once;

    StatsCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (vm == null) {
            showLoad();
        } else {
            StatisticsReport report =
                    StatisticsReport.of(node().call(vm, new Operation.Statistics()).sections());
            io.out()
                    .write(
                            (json ? report.json() : report.table())
                                    .getBytes(StandardCharsets.UTF_8));
        }
        return ExitStatus.OK;
    }

    private void showLoad() throws IOException, InterruptedException {
        LoadView view = new LoadView(node(), true);
        view.show(
                io,
                DELAY_SECONDS,
                !json && !once && io.onTerminal(),
                (loads, out) -> {
                    if (json) {
                        out.println(Json.write(loads.stream().map(LoadView::json).toList()));
                    } else {
                        view.table(loads, home).print(out);
                    }
                });
    }
}
