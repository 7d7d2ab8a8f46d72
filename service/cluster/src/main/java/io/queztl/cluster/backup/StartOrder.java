package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.backup.VmSelection;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/** Starts restored VMs, each after the services that its Compose file makes it depend on. */
final class StartOrder {
    private static final String SERVICE = "com.docker.compose.service";

    /** A list of {@code SERVICE:CONDITION:RESTART}, separated by commas. */
    private static final String DEPENDS = "com.docker.compose.depends_on";

    private static final Duration CONDITION_WAIT = Duration.ofMinutes(10);
    private static final Duration POLL = Duration.ofMillis(500);

    private final Node node;
    private final Consumer<String> progress;
    private final Consumer<String> warnings;
    private final Map<String, Map<String, String>> labels = new TreeMap<>();
    private final Set<String> visited = new HashSet<>();

    private StartOrder(Node node, Consumer<String> progress, Consumer<String> warnings) {
        this.node = node;
        this.progress = progress;
        this.warnings = warnings;
    }

    static void start(
            Node node, List<String> vms, Consumer<String> progress, Consumer<String> warnings)
            throws InterruptedException {
        StartOrder order = new StartOrder(node, progress, warnings);
        for (String vm : vms) {
            order.labels.put(vm, Objects.requireNonNullElse(node.get(vm).labels(), Map.of()));
        }
        for (String vm : vms) {
            order.start(vm);
        }
    }

    private String label(String vm, String key) {
        return labels.getOrDefault(vm, Map.of()).getOrDefault(key, "");
    }

    private void start(String vm) throws InterruptedException {
        if (!visited.add(vm)) {
            return;
        }
        for (String dependency : label(vm, DEPENDS).split(",", -1)) {
            String[] parts = dependency.split(":", -1);
            for (String other : labels.keySet()) {
                if (!dependency.isEmpty()
                        && label(other, SERVICE).equals(parts[0])
                        && label(other, VmSelection.PROJECT)
                                .equals(label(vm, VmSelection.PROJECT))) {
                    start(other);
                    await(other, parts.length > 1 ? parts[1] : "");
                }
            }
        }
        try {
            node.start(vm, progress);
        } catch (IOException | CommandException e) {
            throw new CommandException(
                    e instanceof CommandException known ? known.code() : ErrorCode.HOST_FAILURE,
                    "%s are restored, but '%s' does not start: %s"
                            .formatted(String.join(", ", labels.keySet()), vm, e.getMessage()),
                    e);
        }
    }

    private void await(String vm, String condition) throws InterruptedException {
        long end = System.nanoTime() + CONDITION_WAIT.toNanos();
        while (isPending(node.get(vm), condition)) {
            if (System.nanoTime() - end > 0) {
                warnings.accept(
                        "'%s' has not reached %s in time; the others start all the same"
                                .formatted(vm, condition));
                return;
            }
            Thread.sleep(POLL);
        }
    }

    private static boolean isPending(VmInfo vm, String condition) {
        return vm.active()
                && switch (condition) {
                    case "service_healthy" -> "starting".equals(vm.health());
                    case "service_completed_successfully" -> true;
                    default -> false;
                };
    }
}
