package io.queztl.docker.container;

import io.queztl.api.spec.VmSpec;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.images.ext4.Ext4Growth;
import io.queztl.vmm.config.Limits;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Translates a container's CPU and memory options into a VM's. */
record ContainerResources(JsonObject host) {
    /** What a container without a limit starts with. */
    private static final long MEMORY = 1L << 30;

    /** Added for the guest's kernel, which clients do not count. */
    static final long KERNEL_MEMORY = 64L << 20;

    private static final long LEAST_MEMORY = 128L << 20;

    /** Docker clamps CPU shares to this range. */
    private static final long LEAST_SHARES = 2;

    private static final long MOST_SHARES = 262_144;

    private static final List<String> GPU_CAPABILITIES = Arrays.asList("gpu", "compute", "utility");

    private static final int NANOS_OF_A_PERCENT = 10_000_000;

    private static final long MOST_PIDS = 1 << 22;
    private static final Pattern SIZE =
            Pattern.compile("([0-9]{1,18}(?:\\.[0-9]{1,9})?) ?([kmgt])?i?b?");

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

    /** Whether the client has limited the memory. */
    boolean limitsMemory() {
        return host.number("Memory") > 0;
    }

    /** Null for no limit. */
    @Nullable Long pidsLimit() {
        return host.number("PidsLimit") > 0
                ? (Long) Math.min(host.number("PidsLimit"), MOST_PIDS)
                : null;
    }

    /**
     * Lets a VM use what the client has not limited.
     *
     * @param imageBytes the size of its image's files
     */
    VmSpec elastic(VmSpec fixed, DefaultSize defaults, long imageBytes) throws DockerException {
        long memory = limitsMemory() ? memory() : Math.min(MEMORY, defaults.memoryBytes());
        // The runner cannot tell the memory of a GPU from that of a guest that defies its limit.
        long most =
                !limitsMemory()
                        ? defaults.memoryBytes()
                        : hasGpu() ? memory : Math.max(memory, DefaultSize.hostMemory());
        long disk = diskBytes(defaults, imageBytes);
        boolean allCpus = percent() == 0;
        return fixed.toBuilder()
                .memoryBytes(memory)
                .maximum(
                        new VmSpec.Maximum(
                                allCpus ? defaults.cpus() : cpus(),
                                most,
                                new VmSpec.Elastic(allCpus, !limitsMemory(), disk)))
                .build();
    }

    /** The size of the root disk, with the image's files. */
    long diskBytes(DefaultSize defaults, long imageBytes) throws DockerException {
        return Math.min(
                diskBytes(defaults) + (imageBytes + Ext4Growth.STEP - 1 & -Ext4Growth.STEP),
                Ext4Growth.MAX_BYTES);
    }

    private long diskBytes(DefaultSize defaults) throws DockerException {
        long bytes = defaults.diskBytes();
        for (Map.Entry<String, String> option : host.strings("StorageOpt").entrySet()) {
            Matcher m = SIZE.matcher(option.getValue().toLowerCase(Locale.ROOT));
            if (!option.getKey().equalsIgnoreCase("size") || !m.matches()) {
                throw DockerException.invalid(
                        "invalid storage option %s=%s; expected a size, such as size=20G."
                                .formatted(option.getKey(), option.getValue()));
            }
            double size =
                    Double.parseDouble(m.group(1))
                            * Math.pow(
                                    1024, m.group(2) == null ? 0 : "kmgt".indexOf(m.group(2)) + 1);
            if (size > Ext4Growth.MAX_BYTES) {
                throw DockerException.invalid("a container's disk must be smaller than 8T.");
            }
            bytes = size == 0 ? bytes : (long) size + Ext4Growth.STEP - 1 & -Ext4Growth.STEP;
        }
        return bytes;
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
        VmSpec.Elastic elastic = spec.maximum().elastic();
        if (elastic == null || limitsMemory()
                ? spec.memoryBytes() != memory()
                : !elastic.onDemand()) {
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
