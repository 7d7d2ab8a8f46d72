package io.queztl.runner.control;

import io.queztl.api.control.Operation;
import io.queztl.api.control.StatisticsReport;
import io.queztl.machine.compute.ComputeService;
import io.queztl.machine.time.TrafficMeter;
import io.queztl.vmm.builder.VirtualMachine;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Answers the queries about a running VM: its state, counters and traffic. */
final class VmReports {
    private final RunningVm vm;
    private final VirtualMachine machine;
    private final ResourceControl resources;
    private final @Nullable HealthProbes probes;
    private final @Nullable List<String> ports;

    /**
     * @param probes null if the VM has no health check
     */
    VmReports(RunningVm vm, ResourceControl resources, @Nullable HealthProbes probes) {
        this.vm = vm;
        this.resources = resources;
        this.probes = probes;
        machine = vm.machine();
        ports = PortReports.list(machine);
    }

    Operation.Summary summary() {
        // A pause or a rename that is in progress completes first.
        synchronized (vm) {
            String reason = vm.pauseReason();
            boolean paused = machine.paused() || reason != null;
            Operation.SizeState size = resources.size();
            return new Operation.Summary(
                    vm.name(),
                    ProcessHandle.current().pid(),
                    machine.ended() ? "ending" : paused ? "paused" : "running",
                    reason,
                    size.cpus(),
                    size.memoryBytes(),
                    vm.uptime().toSeconds(),
                    ports,
                    probes == null ? null : probes.health().status().text(),
                    vm.summary().image(),
                    vm.summary().command());
        }
    }

    /** The counters of the accelerator, the JVM and the GPU. */
    Operation.Counters statistics() {
        Map<String, Map<String, Number>> sections =
                new LinkedHashMap<>(new StatisticsReport(machine.statistics()).sections());
        if (machine.gpu() instanceof ComputeService gpu) {
            ComputeService.Usage usage = gpu.usage();
            sections.put(
                    "gpu",
                    new TreeMap<>(
                            Map.of(
                                    "busyNanos",
                                    usage.busyNanos(),
                                    "kernels",
                                    usage.kernels(),
                                    "memoryBytes",
                                    usage.memoryBytes(),
                                    "memoryLimitBytes",
                                    usage.memoryLimit())));
        }
        return new Operation.Counters(sections);
    }

    /** The traffic of disks and network interfaces. */
    Operation.TrafficState traffic() {
        return new Operation.TrafficState(
                TrafficMeter.BOUNDS,
                machine.traffic().stream()
                        .map(each ->
                                new Operation.Way(
                                        each.device(),
                                        each.way(),
                                        each.traffic().bytes(),
                                        each.traffic().nanos(),
                                        each.traffic().counts()))
                        .toList());
    }
}
