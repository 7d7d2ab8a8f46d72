package io.queztl.docker.container;

import io.queztl.api.spec.VmSpec;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.vmm.config.Limits;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Translates a container's CPU and memory options into a VM's. */
record ContainerResources(JsonObject host) {
    /** Enough for most programs; the host allocates only the pages in use. */
    private static final long MEMORY = 1L << 30;

    /** Added for the guest's kernel, which clients do not count. */
    private static final long KERNEL_MEMORY = 64L << 20;

    private static final long LEAST_MEMORY = 128L << 20;

    /** Docker clamps CPU shares to this range. */
    private static final long LEAST_SHARES = 2;

    private static final long MOST_SHARES = 262_144;

    private static final List<String> GPU_CAPABILITIES = Arrays.asList("gpu", "compute", "utility");

    private static final int NANOS_OF_A_PERCENT = 10_000_000;

    /** The {@code HostConfig} of a VM that another front end has created. */
    static Map<String, @Nullable Object> of(VmSpec spec) {
        return Map.of(
                "NetworkMode",
                "default",
                "Memory",
                spec.memoryBytes(),
                "NanoCpus",
                spec.limits().cpuPercent() * NANOS_OF_A_PERCENT,
                "CpuShares",
                spec.limits().cpuShares());
    }

    /** The CPU limit, where 100 is one core; 0 for no limit. */
    private long percent() {
        long quota = host.number("CpuQuota");
        long period = host.number("CpuPeriod");
        return quota > 0
                ? quota * 100 / (period > 0 ? period : 100_000)
                : host.number("NanoCpus") / NANOS_OF_A_PERCENT;
    }

    int cpus() {
        return Math.clamp((percent() + 99) / 100, 1, Runtime.getRuntime().availableProcessors());
    }

    long memory() {
        long memory = host.number("Memory");
        return memory == 0 ? MEMORY : Math.max(memory + KERNEL_MEMORY, LEAST_MEMORY) & -(1L << 20);
    }

    /** The part of {@link #memory} that the client did not ask for; null without a limit. */
    @Nullable Long kernelMemory() {
        return host.number("Memory") == 0 ? null : KERNEL_MEMORY;
    }

    /** Whether {@code --gpus} asks for the one GPU that a container can have. */
    boolean hasGpu() throws DockerException {
        List<JsonObject> requests = host.objects("DeviceRequests");
        for (JsonObject request : requests) {
            if (request.members().get("Capabilities") instanceof List<?> alternatives
                    && !alternatives.isEmpty()
                    && alternatives.stream()
                            .noneMatch(each ->
                                    each instanceof List<?> all
                                            && GPU_CAPABILITIES.containsAll(all))) {
                throw DockerException.invalid(
                        "a container's GPU can only compute; use --gpus all.");
            }
            if (request.number("Count") > 1
                    || !List.of("0").containsAll(request.textOrTexts("DeviceIDs"))) {
                throw DockerException.invalid("a container has at most one GPU; use --gpus all.");
            }
        }
        return !requests.isEmpty();
    }

    Limits limits() {
        long shares = host.number("CpuShares");
        return Limits.NONE
                .withCpu((int) Math.min(percent(), Integer.MAX_VALUE))
                .withShares(shares == 0 ? 0 : Math.clamp(shares, LEAST_SHARES, MOST_SHARES));
    }

    /** The members of {@code HostConfig} that a VM no longer matches, with their present values. */
    Map<String, Object> changesIn(VmSpec spec) {
        Map<String, Object> members = new LinkedHashMap<>();
        if (spec.memoryBytes() != memory()) {
            members.put("Memory", Math.max(spec.memoryBytes() - KERNEL_MEMORY, 0));
        }
        if (spec.limits().cpuPercent() != limits().cpuPercent()) {
            members.put("NanoCpus", spec.limits().cpuPercent() * NANOS_OF_A_PERCENT);
            members.put("CpuQuota", 0L);
            members.put("CpuPeriod", 0L);
        }
        if (spec.limits().cpuShares() != limits().cpuShares()) {
            members.put("CpuShares", spec.limits().cpuShares());
        }
        return members;
    }
}
