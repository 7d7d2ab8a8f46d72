package io.queztl.docker.container;

import io.queztl.api.Node;
import io.queztl.api.VmUpdate;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Translates {@code docker update} into a {@link VmUpdate}. */
final class ContainerUpdate {
    private static final Set<String> CPU_TIME = Set.of("NanoCpus", "CpuQuota", "CpuPeriod");
    private static final String SHARES = "CpuShares";
    private static final String MEMORY = "Memory";

    private final Container container;
    private final Map<String, @Nullable Object> host;

    /** The resource fields that the request sets; the others stay, whichever front end set them. */
    private final Set<String> resources = new HashSet<>();

    private ContainerUpdate(Container container) throws DockerException {
        this.container = container;
        host = container.currentHost();
    }

    /** Applies a request. */
    static void apply(Node node, Container container, JsonObject body)
            throws DockerException, IOException, InterruptedException {
        ContainerUpdate update = new ContainerUpdate(container);
        for (Map.Entry<String, @Nullable Object> each : body.members().entrySet()) {
            if (body.isSet(each.getKey())) {
                update.take(each.getKey(), each.getValue());
            }
        }
        VmUpdate change = update.resources.isEmpty() ? VmUpdate.NONE : update.resourceChange();
        JsonObject policy = body.object("RestartPolicy");
        if (!policy.text("Name").isEmpty()) {
            change = change.withRestart(ContainerRequest.restart(policy));
        }
        try {
            node.update(container.id(), change);
        } catch (CommandException e) {
            boolean resizes = change.cpus() != null || change.memoryBytes() != null;
            if (resizes && e.code() == ErrorCode.CONFLICT && container.vm().running()) {
                // The node's message names options that Docker's clients do not have.
                throw new DockerException(
                        DockerException.CONFLICT,
                        ("cannot update container %s: its memory and CPUs cannot be changed to these"
                                        + " values while it is running; stop it first.")
                                .formatted(container.vm().title()));
            }
            throw e;
        }
        Map<String, @Nullable Object> about = new LinkedHashMap<>(container.about().members());
        // Only containers that a Docker client created have container.json.
        if (about.containsKey("version")) {
            about.put("HostConfig", update.host);
            new Container(container.vm(), new JsonObject(about), container.home()).save();
        }
    }

    private void take(String name, @Nullable Object value) {
        if (name.equals("RestartPolicy") && JsonObject.isNonZero(value)
                || name.equals("MemorySwap")) {
            host.put(name, value);
        } else if (CPU_TIME.contains(name) || name.equals(SHARES) || name.equals(MEMORY)) {
            // There are two ways to limit CPU time; the latest one applies.
            if (name.equals("NanoCpus")) {
                host.remove("CpuQuota");
                host.remove("CpuPeriod");
            } else if (name.equals("CpuQuota")) {
                host.remove("NanoCpus");
            }
            host.put(name, value);
            resources.add(name);
        }
    }

    private VmUpdate resourceChange() {
        ContainerResources requested = new ContainerResources(new JsonObject(host));
        VmSpec now = container.spec();
        Long cpus = null;
        List<String> limits = new ArrayList<>();
        if (resources.stream().anyMatch(CPU_TIME::contains)) {
            limits.add("cpu=" + requested.limits().cpuPercent() / 100.0);
            // A running guest keeps its spare vCPUs; the limit alone slows it down.
            if (requested.cpus() > now.bootCpus() || !container.vm().running()) {
                cpus = (long) requested.cpus();
            }
        }
        if (resources.contains(SHARES)) {
            limits.add("shares=" + requested.limits().cpuShares());
        }
        return VmUpdate.NONE
                .withSize(cpus, resources.contains(MEMORY) ? requested.memory() : null)
                .withLimits(limits.isEmpty() ? null : String.join(",", limits));
    }
}
