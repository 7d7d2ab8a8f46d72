package io.queztl.cli.vm;

import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.store.vm.VmJournal;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl events}: what happens to VMs. */
@Command(
        name = "events",
        description = {
            "Prints what happens to VMs of 'queztl run -d': a line when one is made, starts, ends, is"
                    + " renamed or deleted, or turns out well or unwell."
        },
        mixinStandardHelpOptions = true)
final class EventsCommand implements Callable<Integer> {
    private static final int POLL_MILLIS = 200;

    private final HostIo io;

    @Option(
            names = {"-a", "--all"},
            description = "begin with all that is still known")
    private boolean all;

    @Option(names = "--no-follow", description = "do not wait for what comes")
    private boolean still;

    @Option(names = "--json", description = "a JSON object a line")
    private boolean json;

    EventsCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        PrintStream out = io.lines();
        VmJournal journal = VmStore.of(Home.current()).journal();
        journal.follow(
                all || still ? Instant.EPOCH : Instant.now(),
                line -> {
                    String shown = text(line);
                    if (shown != null) {
                        out.println(shown);
                    }
                },
                () -> {
                    if (still || out.checkError()) {
                        return false;
                    }
                    TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
                    return true;
                });
        return 0;
    }

    private @Nullable String text(String line) {
        try {
            if (!(Json.parse(line) instanceof Map<?, ?> event)) {
                return null;
            }
            if (json) {
                return line;
            }
            Object status = event.get("status");
            return "%s  %-7s %s%s"
                    .formatted(
                            event.get("time"),
                            event.get("event"),
                            event.get("name"),
                            status == null ? "" : "  status " + status);
        } catch (Json.SyntaxException e) {
            return null; // half a line of a process that was killed
        }
    }
}
