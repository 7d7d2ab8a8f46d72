package io.queztl.cli.access;

import io.queztl.api.access.AccessService;
import io.queztl.api.access.AuditEntry;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.Table;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl audit}. */
@Command(
        name = "audit",
        description = "Shows who has changed what on all nodes, and what was refused.",
        mixinStandardHelpOptions = true)
public final class AuditCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Option(
            names = {"-n", "--tail"},
            paramLabel = "N",
            description = "how many of the newest entries (default: 100)")
    private int limit = 100;

    @Option(names = "--json", description = "print a JSON array")
    private boolean json;

    /** Creates the command. */
    public AuditCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        AccessService.Audit audit = Nodes.service(home, AccessService.class).audit(limit);
        for (String node : audit.silentNodes()) {
            io.err()
                    .printf(
                            "queztl: warning: node '%s' does not answer; its entries are missing.%n",
                            node);
        }
        if (json) {
            io.lines()
                    .println(
                            Json.write(
                                    audit.entries().stream()
                                            .map(RpcJson.of(home)::write)
                                            .toList()));
            return ExitStatus.OK;
        }
        Table table =
                new Table()
                        .left("TIME", 20)
                        .left("NODE", 0)
                        .onlyIf(audit.entries().stream().anyMatch(entry -> entry.node() != null))
                        .left("WHO", 0)
                        .left("FROM", 0)
                        .left("RESULT", 7)
                        .left("ACTION", 0)
                        .apart("SUBJECT");
        for (AuditEntry entry : audit.entries()) {
            table.add(
                    entry.time().truncatedTo(ChronoUnit.SECONDS),
                    entry.node(),
                    entry.who(),
                    entry.from(),
                    entry.result().name().toLowerCase(Locale.ROOT),
                    entry.action(),
                    (entry.subject()
                                    + (entry.message() == null ? "" : " (" + entry.message() + ")"))
                            .strip());
        }
        table.print(io.lines());
        return ExitStatus.OK;
    }
}
