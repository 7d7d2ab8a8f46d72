package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.api.control.StatisticsReport;
import io.queztl.base.process.Privileges;
import io.queztl.linux.OwnProcess;
import io.queztl.machine.compute.ComputeService;
import io.queztl.machine.node.Distribution;
import io.queztl.machine.time.TrafficMeter;
import io.queztl.vmm.builder.VirtualMachine;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Answers the queries about a running VM: its state, counters and traffic. */
final class VmReports {
    private final RunningVm vm;
    private final VirtualMachine machine;
    private final ResourceControl resources;
    private final @Nullable HealthProbes probes;
    private volatile @Nullable List<String> ports;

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

    synchronized void portsChanged() {
        ports = PortReports.list(machine);
    }

    Operation.Summary summary() {
        // A pause or a rename that is in progress completes first.
        synchronized (vm) {
            String reason = vm.pauseReason();
            boolean paused = vm.isPaused() || reason != null;
            Operation.SizeState size = resources.size();
            return new Operation.Summary(
                    vm.name(),
                    OwnProcess.pid(),
                    machine.ended() ? "ending" : paused ? "paused" : "running",
                    reason,
                    size.cpus(),
                    size.memoryBytes(),
                    vm.uptime().toSeconds(),
                    ports,
                    probes == null ? null : probes.health().status().text(),
                    vm.summary().image(),
                    vm.summary().command(),
                    vm.accelerator().name(),
                    vm.accelerator().reason(),
                    Privileges.level());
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

    /** What the nodes of a distributed VM are doing. */
    Operation.NodesState nodes(long millis) throws ControlException {
        Distribution nodes = machine.distribution();
        if (nodes == null) {
            throw new ControlException(
                    "VM '%s' runs on one node, so it has no remote faults; 'queztl stats %s' shows its counters, and 'docker top %s' a container's processes."
                            .formatted(vm.name(), vm.name(), vm.name()));
        }
        try {
            return new Operation.NodesState(
                    nodes.activity(
                            TimeUnit.MILLISECONDS.toNanos(
                                    Math.clamp(millis, 1, Integer.MAX_VALUE))));
        } catch (IOException e) {
            throw new ControlException(e.getMessage() + ".", e);
        }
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

    Operation.AddressList addresses() throws InterruptedException {
        return GuestAddresses.of(machine);
    }
}
