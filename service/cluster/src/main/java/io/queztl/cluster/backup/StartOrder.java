package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.backup.VmSelection;
import io.queztl.api.task.Warnings;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Starts the restored VMs that were running, each after the services that its Compose file makes it
 * depend on. A job that had finished, and a container of {@code compose run}, never runs again: it
 * could change the restored data.
 */
final class StartOrder {
    private static final String SERVICE = "com.docker.compose.service";

    private static final String ONE_OFF = "com.docker.compose.oneoff";
    private static final String COMPLETED = "service_completed_successfully";

    /** A list of {@code SERVICE:CONDITION:RESTART}, separated by commas. */
    private static final String DEPENDS = "com.docker.compose.depends_on";

    private static final Duration CONDITION_WAIT = Duration.ofMinutes(10);
    private static final Duration POLL = Duration.ofMillis(500);

    private final List<Restored> vms;
    private final Set<String> started = new HashSet<>();
    private final List<Step> steps = new ArrayList<>();

    /** Starts a VM if the condition is empty, and else waits until it meets that. */
    record Step(Restored vm, String condition) {}

    /**
     * @param single the user has named just this VM, so it starts whatever its state was
     */
    StartOrder(List<Restored> vms, boolean single) {
        this.vms = vms;
        for (Restored vm : vms) {
            if (single || (vm.wasRunning() && !isOneOff(vm))) {
                add(vm);
            }
        }
    }

    private static boolean isOneOff(Restored vm) {
        return vm.label(ONE_OFF).equalsIgnoreCase("true");
    }

    private void add(Restored vm) {
        if (!started.add(vm.name())) {
            return;
        }
        for (String dependency : vm.label(DEPENDS).split(",", -1)) {
            String[] parts = dependency.split(":", -1);
            String condition = parts.length > 1 ? parts[1] : "";
            for (Restored other : vms) {
                if (!dependency.isEmpty()
                        && other.label(SERVICE).equals(parts[0])
                        && other.label(VmSelection.PROJECT).equals(vm.label(VmSelection.PROJECT))
                        && !isOneOff(other)
                        && (other.wasRunning()
                                || !(other.hadFinished() || condition.equals(COMPLETED)))) {
                    add(other);
                    if (!condition.isEmpty()) {
                        steps.add(new Step(other, condition));
                    }
                }
            }
        }
        steps.add(new Step(vm, ""));
    }

    List<Step> steps() {
        return steps;
    }

    void run(Node node, Consumer<String> progress) throws InterruptedException {
        List<String> names = vms.stream().map(Restored::name).toList();
        for (Step step : steps) {
            try {
                if (step.condition().isEmpty()) {
                    node.start(step.vm().id(), progress);
                } else {
                    await(node, step, Warnings.to(progress));
                }
            } catch (IOException | CommandException e) {
                throw new CommandException(
                        e instanceof CommandException known ? known.code() : ErrorCode.HOST_FAILURE,
                        "%s are restored, but '%s' does not start: %s"
                                .formatted(
                                        String.join(", ", names), step.vm().name(), e.getMessage()),
                        e);
            }
        }
        List<String> left = names.stream().filter(name -> !started.contains(name)).toList();
        if (!left.isEmpty()) {
            Warnings.to(progress)
                    .accept(
                            "VMs that were stopped, and one-off jobs, are not started: "
                                    + String.join(", ", left));
        }
    }

    private static void await(Node node, Step step, Consumer<String> warnings)
            throws InterruptedException {
        long end = System.nanoTime() + CONDITION_WAIT.toNanos();
        while (isPending(node.get(step.vm().id()), step.condition())) {
            if (System.nanoTime() - end > 0) {
                warnings.accept(
                        "'%s' has not reached %s in time; the others start all the same"
                                .formatted(step.vm().name(), step.condition()));
                return;
            }
            Thread.sleep(POLL);
        }
    }

    private static boolean isPending(VmInfo vm, String condition) {
        return vm.active()
                && switch (condition) {
                    case "service_healthy" -> "starting".equals(vm.health());
                    case COMPLETED -> true;
                    default -> false;
                };
    }
}
