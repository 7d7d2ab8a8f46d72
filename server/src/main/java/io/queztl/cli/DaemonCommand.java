package io.queztl.cli;

import io.queztl.api.DaemonService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.HostIo;
import io.queztl.linux.Terminal;
import java.nio.file.Path;
import java.util.ServiceLoader;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl daemon}: the HTTP API, and who starts VMs again. */
@Command(
        name = "daemon",
        description = {
            "Serves the HTTP API and the web console, and starts VMs again that are to be. VMs run on"
                    + " without it.",
            "It listens on the private socket 'queztld' in the folder of the control sockets."
        },
        mixinStandardHelpOptions = true)
public final class DaemonCommand implements Callable<Integer> {
    private final HostIo io;

    @Option(
            names = "--listen",
            paramLabel = "HOST:PORT",
            description =
                    "also on this address, for who has the token; others than this host's own need"
                            + " --tls-cert")
    private @Nullable String address;

    @Option(
            names = "--tls-cert",
            paramLabel = "FILE",
            description = "certificate and its chain for --listen, in PEM")
    private @Nullable Path certificate;

    @Option(names = "--tls-key", paramLabel = "FILE", description = "its private key, in PEM")
    private @Nullable Path key;

    @Option(
            names = "--starts",
            paramLabel = "N",
            description =
                    "how many VMs the daemon starts at a time, while others wait; as many as the host"
                            + " has CPUs (2 at least) unless told otherwise")
    private int starts;

    @Option(
            names = "--waiting",
            paramLabel = "N",
            defaultValue = "1000",
            description =
                    "how many starts may wait before more are refused (default: ${DEFAULT-VALUE})")
    private int waiting;

    @Option(
            names = "--log",
            paramLabel = "text|json",
            description =
                    "how it says on standard error what happens; 'json' is an object a line, with"
                            + " what happens to VMs, too (default: text)")
    private String log = "text";

    @Option(names = "--idle", hidden = true)
    private boolean idle;

    public DaemonCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws InterruptedException {
        if (starts < 0 || waiting < 0) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, "--starts and --waiting are numbers from 0 on.");
        }
        if (!log.matches("text|json")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--log takes 'text' or 'json', not '%s'.".formatted(log));
        }
        DaemonService daemon =
                ServiceLoader.load(DaemonService.class)
                        .findFirst()
                        .orElseThrow(() ->
                                new CommandException(
                                        ErrorCode.INTERNAL,
                                        "the daemon's module is missing; install Queztl anew."));
        if (idle) {
            // It is for whoever comes, not for the terminal from which it was started.
            Terminal.leaveSession();
        }
        return daemon.run(
                new DaemonService.Options(
                        address, certificate, key, idle, starts, waiting, log.equals("json")),
                io.err());
    }
}
