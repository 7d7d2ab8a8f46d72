package io.queztl.node.appliance;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.appliance.ApplianceService;
import io.queztl.api.appliance.ApplianceStatus;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.DrainResult;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.Log;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;

/**
 * Updates appliances one at a time, and stops at the first that fails. It runs in the client, which
 * outlasts the reboot of the node that it talks to.
 */
public final class RollingUpdate {
    private static final Duration POLL = Duration.ofSeconds(2);

    /** Enough for a failed trial between two boots of a slow server. */
    private static final Duration REBOOT = Duration.ofMinutes(45);

    private final Node node;
    private final ApplianceService systems;
    private final UpdateFile file;
    private final boolean restartVms;
    private final Consumer<String> progress;

    /**
     * Prepares an update.
     *
     * @param restartVms whether VMs that cannot migrate are shut down and started again
     */
    public RollingUpdate(
            Node node,
            ApplianceService systems,
            UpdateFile file,
            boolean restartVms,
            Consumer<String> progress) {
        this.node = node;
        this.systems = systems;
        this.file = file;
        this.restartVms = restartVms;
        this.progress = progress;
    }

    /**
     * Updates the nodes that have another version.
     *
     * @param names empty for all
     * @param done receives a line for each node
     */
    public void run(List<String> names, Consumer<String> done)
            throws IOException, InterruptedException {
        for (String name : names.isEmpty() ? all() : names) {
            try {
                ApplianceStatus before = systems.status(name);
                if (!before.isSettled()) {
                    throw new CommandException(
                            ErrorCode.CONFLICT, "it is not ready; see 'queztl appliance status'.");
                }
                if (!before.version().equals(file.version())) {
                    update(name, before, line -> progress.accept(name + ": " + line));
                }
            } catch (CommandException e) {
                throw new CommandException(
                        e.code(), "cannot update node '%s': %s".formatted(name, e.getMessage()), e);
            } catch (IOException e) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "cannot update node '%s': %s; repeat the command when it answers."
                                .formatted(name, e.getMessage()),
                        e);
            }
            done.accept(
                    "%s runs version %s%s"
                            .formatted(
                                    name,
                                    file.name(),
                                    isDrained(name) ? ", and stays drained" : ""));
        }
    }

    private List<NodeInfo> members() {
        return node.cluster().status() instanceof ClusterStatus cluster
                ? cluster.nodes()
                : List.of();
    }

    /** The leader is last, which saves elections. */
    private List<String> all() throws IOException {
        List<String> names =
                members().stream()
                        .sorted(Comparator.comparing(each -> each.role().equals("leader")))
                        .map(NodeInfo::name)
                        .toList();
        return names.isEmpty() ? List.of(systems.status(null).node()) : names;
    }

    private boolean isDrained(String name) {
        return members().stream().anyMatch(each -> each.name().equals(name) && each.drained());
    }

    private void update(String name, ApplianceStatus before, Consumer<String> step)
            throws IOException, InterruptedException {
        boolean alone = members().size() < 2;
        if (alone) {
            checkRestart(runningOn(name));
        }
        // Also if the node has this version for its next boot: a power cut may have damaged it.
        file.install(systems, name, step);
        for (NodeInfo member : members()) {
            if (!member.reachable()) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "node '%s' is down too; start or remove it first."
                                .formatted(member.name()));
            }
        }
        boolean undrain = !alone && !isDrained(name);
        List<VmInfo> staying;
        try {
            if (!alone) {
                drain(name, step);
            }
            staying = runningOn(name);
            checkRestart(staying);
        } catch (CommandException e) {
            if (undrain) {
                node.migrations().undrain(name);
            }
            throw e;
        }
        step.accept("rebooting");
        systems.reboot(name);
        ApplianceStatus after = awaitBoot(name, before);
        if (undrain) {
            node.migrations().undrain(name);
        }
        List<String> problems = start(staying, step);
        if (!after.version().equals(file.version())) {
            problems.addFirst(
                    "version %s did not become ready, so %s runs again; 'queztl appliance log' may have the reason."
                            .formatted(file.name(), after.versionName()));
        }
        if (!problems.isEmpty()) {
            throw new CommandException(ErrorCode.CONFLICT, String.join(" ", problems));
        }
    }

    private void drain(String name, Consumer<String> step)
            throws IOException, InterruptedException {
        step.accept("draining");
        DrainResult result = node.migrations().drain(name, MigrationOptions.DEFAULT, _ -> {});
        result.migrated()
                .forEach(each ->
                        step.accept(
                                "VM '%s' has migrated to %s".formatted(each.vm(), each.target())));
        result.failed().forEach((vm, why) -> step.accept("VM '%s' stays: %s".formatted(vm, why)));
    }

    private List<VmInfo> runningOn(String name) throws IOException {
        return node.list(false).stream()
                .filter(vm -> vm.node() == null || name.equals(vm.node()))
                .toList();
    }

    private void checkRestart(List<VmInfo> vms) {
        List<String> refused =
                vms.stream()
                        .filter(vm -> !restartVms || vm.id() == null)
                        .map(VmInfo::name)
                        .toList();
        if (!refused.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    (restartVms
                                    ? "its reboot would delete the VMs with --rm (%s); stop them first."
                                    : "its reboot would shut down VMs (%s); stop them, or add --restart-vms.")
                            .formatted(String.join(", ", refused)));
        }
    }

    private ApplianceStatus awaitBoot(String name, ApplianceStatus before)
            throws InterruptedException {
        long end = System.nanoTime() + REBOOT.toNanos();
        while (System.nanoTime() - end < 0) {
            Thread.sleep(POLL);
            try {
                ApplianceStatus now = systems.status(name);
                if (!now.boot().equals(before.boot())
                        && now.isSettled()
                        && (!(node.cluster().status() instanceof ClusterStatus cluster)
                                || (cluster.quorum()
                                        && cluster.nodes().stream()
                                                .allMatch(NodeInfo::reachable)))) {
                    return now;
                }
            } catch (IOException | CommandException e) {
                Log.debug(RollingUpdate.class, "a question to a node that reboots", e);
            }
        }
        throw new CommandException(
                ErrorCode.UNAVAILABLE,
                "not all nodes are ready %d minutes after its reboot; look at its console. A reset ends an update's trial."
                        .formatted(REBOOT.toMinutes()));
    }

    /** Returns the failures. */
    private List<String> start(List<VmInfo> vms, Consumer<String> step)
            throws IOException, InterruptedException {
        List<String> failures = new ArrayList<>();
        for (VmInfo vm : vms) {
            step.accept("starting VM '%s'".formatted(vm.name()));
            try {
                node.start(vm.key(), _ -> {});
            } catch (CommandException e) {
                // Its restart policy may have been first.
                if (node.find(vm.key()) instanceof VmInfo now && !now.active()) {
                    failures.add(
                            "VM '%s' has not started again: %s"
                                    .formatted(vm.name(), e.getMessage()));
                }
            }
        }
        return failures;
    }
}
