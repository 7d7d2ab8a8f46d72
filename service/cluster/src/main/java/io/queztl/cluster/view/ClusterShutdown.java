package io.queztl.cluster.view;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Shuts down the guests of all members. A node whose guests are shut down takes no VMs, so nothing
 * fails over while the hosts are switched off one by one.
 */
final class ClusterShutdown {
    private final Cluster cluster;

    ClusterShutdown(Cluster cluster) {
        this.cluster = cluster;
    }

    /** See {@link FailoverService#shutDown}. */
    void run(boolean undo, Consumer<String> progress) throws InterruptedException {
        ClusterState state = cluster.store().current();
        Map<String, String> failures = new ConcurrentSkipListMap<>();
        List<Thread> calls = new ArrayList<>();
        for (String node : state.members().keySet()) {
            calls.add(
                    Thread.ofVirtual()
                            .start(() -> {
                                try {
                                    VmOwner owner = cluster.peers().service(node, VmOwner.class);
                                    if (undo) {
                                        owner.allowGuests();
                                    } else if (!owner.stopGuests(line -> report(progress, line))) {
                                        failures.put(node, "some of its guests still run");
                                    }
                                } catch (IOException | InterruptedException | RuntimeException e) {
                                    failures.put(
                                            node,
                                            String.valueOf(e.getMessage())
                                                    .replaceFirst("[.]$", ""));
                                }
                            }));
        }
        for (Thread call : calls) {
            call.join();
        }
        if (!failures.isEmpty()) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "cannot %s the guests of every node (%s); run 'queztl host %s' there."
                            .formatted(
                                    undo ? "start" : "shut down",
                                    failures.entrySet().stream()
                                            .map(each -> each.getKey() + ": " + each.getValue())
                                            .collect(Collectors.joining("; ")),
                                    undo ? "start" : "stop"));
        }
    }

    private synchronized void report(Consumer<String> progress, String line) {
        progress.accept(line);
    }
}
