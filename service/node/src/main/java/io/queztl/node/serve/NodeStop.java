package io.queztl.node.serve;

import io.queztl.api.StopOptions;
import io.queztl.api.VmInfo;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.DrainResult;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.base.CommandException;
import io.queztl.base.process.NodeLog;
import io.queztl.linux.Log;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Empties a node that is being stopped: migrates its VMs, shuts down those that stay, and leaves
 * the cluster if {@link Formation#leavesAtStop} says so. A step that fails is logged, and does not
 * keep the next from running.
 */
final class NodeStop {
    private static final Duration PAUSE = Duration.ofSeconds(1);
    private static final int DRAIN_ATTEMPTS = 3;
    private static final int SHUTDOWN_SECONDS = 15;

    private final LocalNode local;
    private final ServeOptions options;
    private final Marks marks;
    private final NodeLog log;

    NodeStop(LocalNode local, ServeOptions options, Marks marks, NodeLog log) {
        this.local = local;
        this.options = options;
        this.marks = marks;
        this.log = log;
    }

    @FunctionalInterface
    private interface Step {
        void run() throws IOException, InterruptedException;
    }

    void run() throws InterruptedException {
        Thread drain = begin("drain this node", this::drain);
        if (!drain.join(options.drainTimeout())) {
            log.warn("the time of --drain-timeout is over.");
            drain.interrupt();
            for (StoredVm vm : local.store().unsorted()) {
                cancelMigration(vm);
            }
        }
        begin("shut down the remaining VMs", this::shutDownVms).join();
        begin("leave the cluster", this::leaveIfDue).join();
    }

    private Thread begin(String what, Step step) {
        return Thread.startVirtualThread(() -> {
            try {
                step.run();
            } catch (IOException | CommandException e) {
                log.warn("cannot %s: %s".formatted(what, e.getMessage()));
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
    }

    private void drain() throws IOException, InterruptedException {
        if (!(local.cluster().status() instanceof ClusterStatus status)
                || status.nodes().stream().filter(NodeInfo::reachable).count() < 2) {
            return;
        }
        if (status.nodes().stream()
                .anyMatch(node -> node.name().equals(status.self()) && !node.drained())) {
            marks.set(Marks.DRAINED);
        }
        log.accept("draining this node.");
        // An election, or another node's stop, can fail one attempt.
        for (int attempt = 1; !drainOnce(attempt >= DRAIN_ATTEMPTS); attempt++) {
            Thread.sleep(PAUSE);
        }
    }

    /** Returns whether draining is over. */
    private boolean drainOnce(boolean last) throws IOException, InterruptedException {
        DrainResult result;
        try {
            result = local.migrations().drain(options.name(), MigrationOptions.DEFAULT, _ -> {});
        } catch (CommandException e) {
            if (last || local.runningNames().isEmpty()) {
                throw e;
            }
            return false;
        }
        for (MigrationResult moved : result.migrated()) {
            log.accept("VM '%s' has migrated to node '%s'.".formatted(moved.vm(), moved.target()));
        }
        boolean arriving =
                local.store().unsorted().stream()
                        .anyMatch(vm -> vm.place().state() == Place.State.ARRIVING);
        if (!result.failed().isEmpty() && (!last || arriving)) {
            return false;
        }
        result.left().forEach((what, why) -> log.warn("%s stays: %s".formatted(what, why)));
        result.failed().forEach((vm, why) -> log.warn("VM '%s' stays: %s".formatted(vm, why)));
        if (result.anchoredConnections() > 0) {
            log.warn(
                    "%d connections of migrated VMs to the outside end with this node."
                            .formatted(result.anchoredConnections()));
        }
        return true;
    }

    private void cancelMigration(StoredVm vm) throws InterruptedException {
        try {
            local.migrations().cancel(vm.id());
        } catch (CommandException e) {
            Log.debug(NodeStop.class, "cancelling a migration that may not exist", e);
        }
    }

    /** The end of a container would cut their power. */
    private void shutDownVms() throws IOException, InterruptedException {
        List<Thread> stops = new ArrayList<>();
        for (VmInfo vm : local.list(false)) {
            stops.add(begin("shut down VM '%s'".formatted(vm.name()), () -> shutDown(vm)));
        }
        for (Thread stop : stops) {
            stop.join();
        }
    }

    private void shutDown(VmInfo vm) throws IOException, InterruptedException {
        if (vm.id() != null) {
            marks.set(Marks.STOPPED + vm.id());
        }
        log.accept("shutting down VM '%s'.".formatted(vm.name()));
        local.stop(vm.key(), StopOptions.within(SHUTDOWN_SECONDS));
    }

    private void leaveIfDue() throws InterruptedException {
        if (isLeavingDue()) {
            // Nodes that were stopped at the same time may not have drained themselves yet.
            Thread.sleep(PAUSE);
            if (isLeavingDue()) {
                local.cluster().leave(null, false);
            }
        }
    }

    private boolean isLeavingDue() {
        return local.cluster().status() instanceof ClusterStatus status
                && Formation.leavesAtStop(status, options.isListed());
    }
}
