package io.queztl.docker.container;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.node.Vms;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.Limits;
import java.io.IOException;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** {@code docker update}: what a container that is there may have of the host. */
final class ContainerUpdate {
    private static final Set<String> CPU_TIME = Set.of("NanoCpus", "CpuQuota", "CpuPeriod");
    private static final String SHARES = "CpuShares", MEMORY = "Memory";

    private final Vms vms;
    private final Container container;
    private final Map<String, @Nullable Object> host;

    /** What of the host's CPUs and memory is to change; the rest stays, whoever has set it. */
    private final Set<String> resources = new HashSet<>();

    private ContainerUpdate(Vms vms, Container container) throws DockerException {
        this.vms = vms;
        this.container = container;
        host = new LinkedHashMap<>(container.host().members());
    }

    /** Does what a request says. */
    static void change(Vms vms, Container container, Fields body)
            throws DockerException, IOException {
        ContainerUpdate update = new ContainerUpdate(vms, container);
        for (Map.Entry<String, @Nullable Object> each : body.members().entrySet()) {
            if (body.says(each.getKey())) {
                update.take(each.getKey(), each.getValue());
            }
        }
        if (!update.resources.isEmpty()) {
            update.apply();
        }
        Map<String, @Nullable Object> about = new LinkedHashMap<>(container.about().members());
        if (about.containsKey("version")) {
            // Made by a client; of others the VM's description says it all.
            about.put("HostConfig", update.host);
            new Container(container.vm(), new Fields(about)).keep();
        }
        Fields policy = body.object("RestartPolicy");
        if (!policy.text("Name").isEmpty()) {
            Restart restart = ContainerRequest.restart(policy);
            vms.store().change(container.vm(), facts -> facts.with(restart));
        }
    }

    private void take(String name, @Nullable Object value) {
        if (name.equals("RestartPolicy") && Fields.asksForSomething(value)
                || name.equals("MemorySwap")) {
            host.put(name, value);
        } else if (CPU_TIME.contains(name) || name.equals(SHARES) || name.equals(MEMORY)) {
            // Docker takes one of the two ways to say it, and the last one counts.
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

    private void apply() throws DockerException, IOException {
        ContainerResources wanted = new ContainerResources(new Fields(host));
        VmSpec now = VmSpecJson.read(container.vm().description());
        boolean time = resources.stream().anyMatch(CPU_TIME::contains);
        int cpus = time ? wanted.cpus() : now.cpus();
        long memory = resources.contains(MEMORY) ? wanted.memory() : now.memoryBytes();
        Limits limits = time ? now.limits().withCpu(wanted.limits().cpuPercent()) : now.limits();
        if (resources.contains(SHARES)) {
            limits = limits.withShares(wanted.limits().cpuShares());
        }
        if (!container.vm().running()) {
            try (VmLock hold = VmLock.take(container.vm())) {
                hold.describe(VmSpecJson.write(now.with(cpus, memory).with(limits)));
            }
        } else if (memory != now.memoryBytes() || cpus > now.cpus()) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "A running container keeps its memory and gets no more CPUs than it has: stop"
                            + " it first.");
        } else {
            String text =
                    "cpu=%s,shares=%d".formatted(limits.cpuPercent() / 100.0, limits.cpuShares());
            try (ControlClient client = vms.connect(container.id())) {
                Operation.LimitState _ = Operations.ask(client, new Operation.Limit(text));
            }
        }
    }
}
