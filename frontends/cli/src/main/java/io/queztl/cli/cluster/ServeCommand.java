package io.queztl.cli.cluster;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeName;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.Durations;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.NameCache;
import io.queztl.base.process.NodeLog;
import io.queztl.base.process.OpenJars;
import io.queztl.base.process.ProcessLog;
import io.queztl.base.process.ShutdownHook;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import io.queztl.node.serve.ServeOptions;
import io.queztl.node.serve.ServedNode;
import io.queztl.node.serve.SharedSecret;
import io.queztl.runner.ExitStatus;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl cluster serve}: a node in the foreground, for containers. */
@Command(
        name = "serve",
        description = {
            "Runs this node in the foreground. It forms or joins a cluster with the peers that have"
                    + " the same secret, from --secret-file or QUEZTL_CLUSTER_SECRET.",
            "On SIGTERM it migrates its VMs to other nodes, and shuts down those that stay."
        },
        mixinStandardHelpOptions = true)
final class ServeCommand implements Callable<Integer> {
    private static final String SECRET = "QUEZTL_CLUSTER_SECRET";
    private static final int MAX_SECRET_BYTES = 4096;

    private final Home home;
    private final HostIo io;

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "this node's name in the cluster (default: the host's name)")
    private @Nullable String name;

    @Option(
            names = "--address",
            required = true,
            paramLabel = "HOST[:PORT]",
            description =
                    "where this node listens, and other nodes reach it; it uses 50 TCP ports from"
                            + " PORT (default: 7450)")
    private String address = "";

    @Option(
            names = "--peers",
            required = true,
            split = ",",
            paramLabel = "HOST[:PORT]",
            description =
                    "the addresses of the permanent nodes, the same on all nodes; the first creates"
                            + " the cluster. A later name may resolve to several nodes.")
    private List<String> peers = new ArrayList<>();

    @Option(
            names = "--secret-file",
            paramLabel = "FILE",
            description = "holds the cluster's secret, of 24 characters or more")
    private @Nullable Path secretFile;

    @Option(
            names = "--probes",
            paramLabel = "[HOST:]PORT",
            description = "serve /livez and /readyz by HTTP (default HOST: 127.0.0.1)")
    private @Nullable String probes;

    @Option(
            names = "--drain-timeout",
            paramLabel = "DURATION",
            description = "how long VMs may migrate after SIGTERM (default: 4m)")
    private String drainTimeout = "4m";

    @Parameters(paramLabel = "DAEMON_OPTION", description = "after --, options of 'queztl daemon'")
    private List<String> daemonArguments = new ArrayList<>();

    ServeCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        NameCache.shorten();
        OpenJars.holdSoon();
        ServeOptions options = options();
        requireSameMember(options);
        // The daemon and the VMs' processes do not get the secret.
        Map<String, String> environment = new HashMap<>(home.environment());
        environment.remove(SECRET);
        ServedNode node =
                new ServedNode(new Home(environment), options, NodeLog.of(ServedNode.class));
        ProcessLog.ofService(null);
        Log.recordIn(VmStore.of(home).journal()::noteWarning);
        CompletableFuture<Boolean> stopped = new CompletableFuture<>();
        try (ShutdownHook _ = ShutdownHook.add("queztl-stop", () -> stop(node, stopped))) {
            node.run();
            stopped.complete(true);
        } finally {
            stopped.complete(false);
        }
        return ExitStatus.OK;
    }

    /** An orderly stop ends with status 0, not with that of the signal. */
    private static void stop(ServedNode node, CompletableFuture<Boolean> stopped) {
        node.stop();
        if (stopped.join()) {
            Runtime.getRuntime().halt(ExitStatus.OK);
        }
    }

    private ServeOptions options() throws IOException {
        Duration timeout = Durations.parse(drainTimeout);
        if (timeout == null || timeout.isZero()) {
            throw CommandException.usage(
                    "invalid duration '%s' for --drain-timeout; expected one such as 30s or 10m."
                            .formatted(drainTimeout));
        }
        if (peers.isEmpty()) {
            throw CommandException.usage("--peers needs at least one address.");
        }
        return new ServeOptions(
                NodeName.orHostName(name),
                NodeAddress.parse(address),
                peers.stream().map(NodeAddress::parse).toList(),
                secret(),
                probes == null ? null : probeAddress(probes),
                timeout,
                daemonArguments);
    }

    private static InetSocketAddress probeAddress(String text) {
        if (!text.matches("(.+:)?[0-9]+")) {
            throw CommandException.usage(
                    "invalid address '%s' for --probes; expected PORT or HOST:PORT."
                            .formatted(text));
        }
        return NodeAddress.parse(text.contains(":") ? text : "127.0.0.1:" + text).rpc();
    }

    private SharedSecret secret() {
        String variable = home.environment().getOrDefault(SECRET, "");
        if (variable.isEmpty() == (secretFile == null)) {
            throw CommandException.usage(
                    "give the cluster's secret either with --secret-file or in %s."
                            .formatted(SECRET));
        }
        if (secretFile == null) {
            return new SharedSecret(variable.getBytes(StandardCharsets.UTF_8));
        }
        try (InputStream in = Files.newInputStream(secretFile)) {
            byte[] bytes = in.readNBytes(MAX_SECRET_BYTES + 1);
            if (bytes.length > MAX_SECRET_BYTES) {
                throw new IOException("it has more than %d bytes".formatted(MAX_SECRET_BYTES));
            }
            return new SharedSecret(bytes);
        } catch (IOException e) {
            throw CommandException.usage(
                    "cannot read the secret from %s (%s); check --secret-file."
                            .formatted(
                                    secretFile,
                                    Files.exists(secretFile) ? Reasons.of(e) : "no such file"));
        }
    }

    private void requireSameMember(ServeOptions options) {
        MemberFile member;
        try {
            member = MemberFile.read(home);
        } catch (CommandException e) {
            return; // the node reports the damage, and stays up so that it can be repaired
        }
        if (member != null
                && !(member.name().equals(options.name())
                        && member.address().equals(options.address()))) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "this node's files are those of the member '%s' at %s; give that --name and --address, or run 'queztl cluster leave' first."
                            .formatted(member.name(), member.address()));
        }
    }
}
