package io.queztl.cli;

import io.queztl.api.DaemonService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.NameCache;
import io.queztl.base.process.OpenJars;
import io.queztl.base.tls.PemKeys;
import io.queztl.base.tls.ServerCertificate;
import io.queztl.linux.Terminal;
import io.queztl.node.DaemonClient;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.Objects;
import java.util.ServiceLoader;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code queztl daemon}: serves the HTTP API, and applies restart policies. */
@Command(
        name = "daemon",
        description = {
            "Serves the HTTP API and the web console, and applies restart"
                    + " policies. VMs keep running without it.",
            "It listens on the private socket 'queztld' in the folder of the control sockets."
        },
        mixinStandardHelpOptions = true)
public final class DaemonCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Spec private @Nullable CommandSpec command;

    @Option(
            names = "--listen",
            paramLabel = "HOST:PORT",
            description =
                    "also listen on this address, for clients with a token; an address"
                            + " other than loopback needs --tls or --tls-cert")
    private @Nullable String address;

    @Option(
            names = "--tls-cert",
            paramLabel = "FILE",
            description = "certificate and its chain for --listen, in PEM")
    private @Nullable Path certificate;

    @Option(names = "--tls-key", paramLabel = "FILE", description = "its private key, in PEM")
    private @Nullable Path key;

    @Option(
            names = "--tls",
            description =
                    "use the node's self-signed certificate for --listen, unless --tls-cert gives another")
    private boolean tls;

    @Option(
            names = "--fingerprint",
            description = "only print the SHA-256 of that certificate, for 'queztl remote add'")
    private boolean fingerprint;

    @Option(
            names = "--certificate",
            description = "only print that certificate in PEM, for clients such as Prometheus")
    private boolean printCertificate;

    @Option(
            names = "--starts",
            paramLabel = "N",
            description =
                    "how many VMs start at a time; others are queued (default: the number"
                            + " of CPUs, at least 2)")
    private int starts;

    @Option(
            names = "--waiting",
            paramLabel = "N",
            defaultValue = "1000",
            description =
                    "how many starts may be queued before more are refused (default:"
                            + " ${DEFAULT-VALUE})")
    private int waiting;

    @Option(
            names = "--log",
            paramLabel = "text|json",
            description =
                    "the format of the log on standard error; 'json' writes one object per"
                            + " line, and includes VM events (default: text)")
    private String log = "text";

    @Option(names = "--stop", description = "only stop the running daemon; VMs keep running")
    private boolean stop;

    @Option(names = "--idle", hidden = true)
    private boolean idle;

    public DaemonCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (starts < 0 || waiting < 0) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, "--starts and --waiting must not be negative.");
        }
        if (!log.matches("text|json")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--log takes 'text' or 'json', not '%s'.".formatted(log));
        }
        if (fingerprint && printCertificate) {
            throw CommandException.usage("--fingerprint and --certificate exclude each other.");
        }
        if (stop) {
            return stop();
        }
        if (printCertificate) {
            return printCertificate();
        }
        if (fingerprint) {
            io.lines().println(ServerCertificate.fingerprint(PemKeys.read(certificate(), key)));
            return ExitStatus.OK;
        }
        NameCache.shorten();
        OpenJars.holdSoon();
        DaemonService daemon =
                ServiceLoader.load(DaemonService.class)
                        .findFirst()
                        .orElseThrow(() ->
                                new CommandException(
                                        ErrorCode.INTERNAL,
                                        "the daemon's module is missing; reinstall Queztl."));
        if (idle) {
            // It serves all clients, and must outlive the terminal that started it.
            Terminal.leaveSession();
        }
        daemon.run(
                home,
                new DaemonService.Options(
                        address,
                        tls ? certificate() : certificate,
                        key,
                        idle,
                        starts,
                        waiting,
                        log.equals("json")),
                io.err());
        return ExitStatus.OK;
    }

    private int stop() throws IOException, InterruptedException {
        if (Objects.requireNonNull(command).commandLine().getParseResult().matchedOptions().size()
                > 1) {
            throw CommandException.usage(
                    "--stop takes no other option; start the daemon with a second command.");
        }
        if (!new DaemonClient(home).stop()) {
            io.err().println("queztl: the daemon is not running.");
        }
        return ExitStatus.OK;
    }

    private int printCertificate() {
        Path file = certificate();
        KeyStore store = PemKeys.read(file, key);
        if (!ServerCertificate.hasNames(store)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the certificate in %s has no names, so clients cannot verify it; %s, restart the daemon, and add its remotes again with the new fingerprint."
                            .formatted(
                                    file, certificate == null ? "delete the file" : "replace it"));
        }
        io.lines().print(ServerCertificate.text(store));
        return ExitStatus.OK;
    }

    private Path certificate() {
        if (certificate != null) {
            return certificate;
        }
        if (key != null) {
            throw CommandException.usage("--tls-key needs --tls-cert.");
        }
        Path folder = DataFolder.of(home).resolve("daemon");
        try {
            Path file = DataFolder.createPrivate(folder).resolve("tls.pem");
            ServerCertificate.createIfMissing(
                    file, address == null ? null : address.replaceFirst(":[0-9]*$", ""));
            return file;
        } catch (IOException e) {
            throw DataFolder.refused(folder, "cannot store the certificate", e);
        }
    }
}
