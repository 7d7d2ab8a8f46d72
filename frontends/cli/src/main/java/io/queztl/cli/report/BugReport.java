package io.queztl.cli.report;

import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.node.DaemonClient;
import io.queztl.node.LocalNode;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.function.Consumer;

/** Collects a report about this node. It takes only what is listed here, and starts no daemon. */
public final class BugReport {
    /** How long the daemon and the VMs have to answer. */
    public static final Duration PATIENCE = Duration.ofSeconds(10);

    /** For files, and for the checks of {@code doctor}, which have shorter limits of their own. */
    private static final Duration LIMIT = Duration.ofSeconds(90);

    private BugReport() {}

    /**
     * Returns the archive.
     *
     * @param doctor returns the output of {@code queztl doctor}
     * @param warnings receives a clause for each thing that is missing
     */
    public static byte[] collect(
            Home home, Callable<String> doctor, Duration patience, Consumer<String> warnings)
            throws IOException, InterruptedException {
        Report report = new Report();
        NodeFiles files = new NodeFiles(home, report);
        report.startFile("cluster.txt", patience, () -> cluster(home));
        report.startFile("version.txt", LIMIT, HostFacts::version);
        report.startFile("doctor.txt", LIMIT, doctor);
        report.startFile("host.txt", LIMIT, HostFacts::host);
        report.startFile("folders.txt", LIMIT, () -> HostFacts.folders(home));
        report.startFile("variables.txt", LIMIT, () -> HostFacts.variables(home));
        report.startFile(
                "vms.jsonl",
                LIMIT,
                () -> files.lines(new LocalNode(home).list(true, patience), Allowed.VM_INFO));
        report.startFile("events.jsonl", LIMIT, files::events);
        report.startFile("audit.jsonl", LIMIT, files::audit);
        report.start("logs", LIMIT, files::addLogs);
        report.start("vms", LIMIT, files::addVms);
        report.await();
        report.missing()
                .forEach((name, reason) ->
                        warnings.accept(
                                "the report lacks %s: %s"
                                        .formatted(name, reason.replaceFirst("\\.$", ""))));
        return report.archive();
    }

    private static String cluster(Home home) throws InterruptedException {
        if (!new DaemonClient(home).isRunning()) {
            return "No daemon is running. The node is %s cluster."
                    .formatted(MemberFile.exists(home) ? "a member of a" : "in no");
        }
        return new LocalNode(home).cluster().status() instanceof ClusterStatus status
                ? Json.pretty(Allowed.CLUSTER.filter(RpcJson.of(home).write(status)))
                : "The daemon answers. The node is in no cluster.";
    }
}
