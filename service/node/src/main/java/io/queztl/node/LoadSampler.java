package io.queztl.node;

import io.queztl.api.HostUsage;
import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Measures the load of all running VMs between one call and the next. Not thread-safe. */
public final class LoadSampler {
    private final Node node;
    private final boolean traffic;

    /** By node and pid, since the counters are those of a process. */
    private Map<String, Sample> previous = Map.of();

    /**
     * The load of one VM.
     *
     * @param seconds since the previous sample of its process; 0 for the first
     * @param cpuPercent in that time; 100 is one core
     * @param total null if it was not requested, or the VM does not answer
     * @param perSecond in that time; null unless both samples have a total
     */
    public record Load(
            VmInfo vm,
            double seconds,
            double cpuPercent,
            long residentBytes,
            @Nullable Traffic total,
            @Nullable Traffic perSecond) {}

    /** The bytes that all devices of a VM have transferred. */
    public record Traffic(long netReceived, long netSent, long diskRead, long diskWritten) {
        private Traffic perSecond(Traffic earlier, double seconds) {
            return new Traffic(
                    rate(netReceived - earlier.netReceived, seconds),
                    rate(netSent - earlier.netSent, seconds),
                    rate(diskRead - earlier.diskRead, seconds),
                    rate(diskWritten - earlier.diskWritten, seconds));
        }
    }

    private record Sample(HostUsage usage, long nanos, @Nullable Traffic traffic) {}

    /**
     * Creates a sampler.
     *
     * @param traffic whether to ask each VM for its traffic
     */
    public LoadSampler(Node node, boolean traffic) {
        this.node = node;
        this.traffic = traffic;
    }

    /** Takes a sample, and returns the loads in the order of {@link Node#list}. */
    public List<Load> next() throws IOException {
        Map<String, Sample> samples = new HashMap<>();
        List<Load> loads = new ArrayList<>();
        for (VmInfo vm : node.list(false)) {
            if (vm.pid() != null) {
                try {
                    Sample now = new Sample(node.usage(vm.key()), System.nanoTime(), traffic(vm));
                    String process = vm.node() + "/" + vm.pid();
                    samples.put(process, now);
                    loads.add(load(vm, now, previous.get(process)));
                } catch (CommandException e) {
                    // It has just ended, or its node has fallen silent.
                }
            }
        }
        previous = samples;
        return loads;
    }

    private static Load load(VmInfo vm, Sample now, @Nullable Sample earlier) {
        long resident = now.usage.residentBytes();
        if (earlier == null) {
            return new Load(vm, 0, 0, resident, now.traffic, null);
        }
        double seconds = (now.nanos - earlier.nanos) / 1e9;
        double cpuMillis = 1000 * (now.usage.cpuSeconds() - earlier.usage.cpuSeconds());
        Traffic perSecond =
                now.traffic == null || earlier.traffic == null
                        ? null
                        : now.traffic.perSecond(earlier.traffic, seconds);
        return new Load(
                vm, seconds, rate(cpuMillis, seconds) / 10.0, resident, now.traffic, perSecond);
    }

    /** A counter that has started again, as after a reboot, gives 0. */
    private static long rate(double growth, double seconds) {
        return Math.round(Math.max(growth, 0) / seconds);
    }

    private @Nullable Traffic traffic(VmInfo vm) {
        if (!traffic || vm.state().equals(VmInfo.SILENT) || vm.state().equals(VmInfo.STARTING)) {
            return null;
        }
        try {
            List<Operation.Way> ways = node.call(vm.key(), new Operation.Traffic()).ways();
            return new Traffic(
                    sum(ways, "receive"), sum(ways, "send"), sum(ways, "read"), sum(ways, "write"));
        } catch (CommandException e) {
            return null;
        }
    }

    private static long sum(List<Operation.Way> ways, String direction) {
        return ways.stream()
                .filter(each -> each.way().equals(direction))
                .mapToLong(Operation.Way::bytes)
                .sum();
    }
}
