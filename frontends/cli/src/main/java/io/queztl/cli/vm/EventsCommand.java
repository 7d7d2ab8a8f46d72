package io.queztl.cli.vm;

import io.queztl.api.VmEvent;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Instant;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl events}: the events of persistent VMs. */
@Command(
        name = "events",
        description = {
            "Prints a line whenever a persistent VM is created, starts, ends, migrates, is renamed or deleted, or"
                    + " becomes healthy or unhealthy, and whenever a group changes; also the"
                    + " warnings about VMs and nodes."
        },
        mixinStandardHelpOptions = true)
final class EventsCommand extends NodeCommand {

    @Option(
            names = {"-a", "--all"},
            description = "start with the recorded events")
    private boolean all;

    @Option(names = "--no-follow", description = "print the recorded events and exit")
    private boolean noFollow;

    @Option(names = "--json", description = "one JSON object per line")
    private boolean json;

    EventsCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        PrintStream out = io.lines();
        node().watch(
                        all || noFollow ? Instant.EPOCH : Instant.now(),
                        event -> out.println(text(event)),
                        () -> !noFollow && !out.checkError());
        return ExitStatus.OK;
    }

    private String text(VmEvent event) {
        if (json) {
            return Json.write(RecordJson.PLAIN.write(event));
        }
        String status = event.status() == null ? "" : "  status " + event.status();
        String node = event.node() == null ? "" : "  on " + event.node();
        String message = event.message() == null ? "" : "  " + event.message();
        return "%s  %-7s %s%s%s%s"
                .formatted(event.time(), event.event(), event.name(), status, node, message);
    }
}
