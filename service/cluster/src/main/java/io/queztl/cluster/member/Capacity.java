package io.queztl.cluster.member;

import io.queztl.api.VmInfo;
import io.queztl.api.cluster.NodeLending;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.linux.UsableMemory;
import io.queztl.node.LocalNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Measures this node for its heartbeats. Asking the VMs wakes them and can take long, so a thread
 * does it, and only when their sockets have changed or after a while.
 */
final class Capacity {
    private static final Duration INTERVAL = Duration.ofMillis(250);
    private static final int INTERVALS_UNTIL_STALE = 120;
    private static final int INTERVALS_WHILE_STARTING = 4;

    /** Reading the control groups' files is most of what this thread costs. */
    private static final int INTERVALS_FOR_MEMORY = 4;

    private final LocalNode local;
    private final VmShares shares;
    private volatile NodeHealth health;
    private List<VmInfo> vms = List.of();
    private @Nullable FileTime sockets;
    private UsableMemory memory = UsableMemory.measure();
    private int intervalsLeft;
    private int ownCpus;

    Capacity(LocalNode local, VmShares shares) {
        this.shares = shares;
        this.local = local;
        health = measure();
    }

    NodeHealth health() {
        return health;
    }

    /** Measures once, and sleeps. */
    boolean step() throws IOException, InterruptedException {
        FileTime changed = Files.getLastModifiedTime(RuntimeFolder.of(local.home()).path());
        if (--intervalsLeft <= 0 || !changed.equals(sockets)) {
            sockets = changed;
            vms = local.list(false);
            ownCpus =
                    vms.stream()
                            .mapToInt(vm ->
                                    Objects.requireNonNullElse(vm.cpus(), 0L).intValue()
                                            / VmShares.nodesOf(local, vm))
                            .sum();
            boolean starting = vms.stream().anyMatch(vm -> vm.cpus() == null);
            intervalsLeft = starting ? INTERVALS_WHILE_STARTING : INTERVALS_UNTIL_STALE;
        }
        // Both counts start at a multiple, so a change of the VMs measures at once.
        if (intervalsLeft % INTERVALS_FOR_MEMORY == 0) {
            memory = UsableMemory.measure();
        }
        health = measure();
        Thread.sleep(INTERVAL);
        return true;
    }

    private NodeHealth measure() {
        return new NodeHealth(
                QueztlVersion.TEXT,
                Runtime.getRuntime().availableProcessors(),
                ownCpus + shares.list().stream().mapToInt(NodeLending.Share::cpus).sum(),
                memory.totalBytes(),
                memory.availableBytes(),
                vms.size());
    }
}
