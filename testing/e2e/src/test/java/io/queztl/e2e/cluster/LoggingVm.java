package io.queztl.e2e.cluster;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.store.vm.StoredVm;
import java.util.ArrayList;
import java.util.List;

/** A Linux guest with a log on its root disk, and the same in a disk volume that has its name. */
final class LoggingVm {
    final String name;
    private final FailingCluster cluster;

    /** What it must have in its logs. */
    private String written = "";

    private LoggingVm(FailingCluster cluster, String name) {
        this.cluster = cluster;
        this.name = name;
    }

    /** Starts one on a node, from node 1. It echoes on port 7. */
    static LoggingVm run(FailingCluster cluster, String name, int node, String... options)
            throws Exception {
        cluster.on(1).done("volume", "create", "--disk", "--size", "64M", name);
        List<String> all = new ArrayList<>(List.of(options));
        all.addAll(List.of("-v", name + ":/data"));
        cluster.run(name, node, all.toArray(String[]::new));
        return new LoggingVm(cluster, name);
    }

    String written() {
        return written;
    }

    StoredVm stored(int node) {
        return requireNonNull(cluster.stored(node, name));
    }

    String shell(int node, String script) throws Exception {
        return cluster.shell(node, name, script);
    }

    String bootId(int node) throws Exception {
        return shell(node, "busybox cat /proc/sys/kernel/random/boot_id");
    }

    /** Appends a line to both logs, and syncs. */
    void append(int node, String line) throws Exception {
        append(node, line, "busybox sync");
    }

    void appendUnsynced(int node, String line) throws Exception {
        append(node, line, "true");
    }

    private void append(int node, String line, String then) throws Exception {
        shell(node, "echo %1$s >>/log; echo %1$s >>/data/log; %2$s".formatted(line, then));
        written += line + "\n";
    }

    /** Waits until it runs on one of some nodes, checks its logs, and returns that node. */
    int awaitIntact(int... among) throws Exception {
        int node = cluster.awaitRunning(name, among);
        assertThat(shell(node, "busybox cat /log /data/log")).isEqualTo(written + written);
        return node;
    }
}
