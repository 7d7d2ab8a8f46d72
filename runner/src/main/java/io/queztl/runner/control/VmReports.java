package io.queztl.runner.control;

import io.queztl.api.control.Operation;
import io.queztl.api.control.StatisticsReport;
import io.queztl.images.disk.NoRoomException;
import io.queztl.machine.time.TrafficMeter;
import io.queztl.vmm.builder.VirtualMachine;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Answers the queries about a running VM: its state, counters and traffic. */
final class VmReports {
    private final RunningVm vm;
    private final VirtualMachine machine;
    private final ResourceControl resources;
    private final @Nullable HealthProbes probes;
    private final @Nullable List<String> ports;
    private final long started = System.nanoTime();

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
            NoRoomException full = vm.diskFull();
            boolean paused = machine.paused() || full != null;
            Operation.SizeState size = resources.size();
            return new Operation.Summary(
                    vm.name(),
                    ProcessHandle.current().pid(),
                    machine.ended() ? "ending" : paused ? "paused" : "running",
                    full == null ? null : String.valueOf(full.getMessage()),
                    size.cpus(),
                    size.memoryBytes(),
                    TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - started),
                    ports,
                    probes == null ? null : probes.health().status().text());
        }
    }

    /** The counters of the accelerator and the JVM. */
    Operation.Counters statistics() {
        return new Operation.Counters(new StatisticsReport(machine.statistics()).sections());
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
