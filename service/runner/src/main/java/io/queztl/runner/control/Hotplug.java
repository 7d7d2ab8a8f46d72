package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.CgroupLimits;
import io.queztl.api.spec.VmSpec;
import io.queztl.devices.virtio.balloon.VirtioBalloon;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.VmConfig;
import java.io.OutputStream;
import java.util.List;
import java.util.OptionalInt;

/**
 * Adds and removes vCPUs and memory of a running guest. The machine is built with the maximum of
 * both: the guest's kernel takes CPUs online and offline, and a balloon holds the spare memory. An
 * elastic guest plugs memory instead, when it receives its new {@link CgroupLimits}.
 */
final class Hotplug {
    /** Linux has an {@code online} file for every CPU except the first. */
    private static final String CPUS =
            """
            for cpu in /sys/devices/system/cpu/cpu[0-9]*; do
                n=${cpu##*/cpu}
                [ "$n" != 0 ] || continue
                on=0; [ "$n" -ge %d ] || on=1
                [ "$(cat "$cpu/online")" = "$on" ] || echo "$on" >"$cpu/online" || exit 1
            done
            """;

    private static final long TIMEOUT_MILLIS = 30_000;

    private final VirtualMachine machine;
    private final VmConfig config;

    /** Changes only for an elastic guest. */
    private VmSpec spec;

    private int cpus;
    private long memoryBytes;

    /**
     * @param config the whole machine
     * @param spec gives the vCPUs and memory that the guest starts with
     */
    Hotplug(VirtualMachine machine, VmConfig config, VmSpec spec) {
        this.machine = machine;
        this.config = config;
        this.spec = spec;
        cpus = spec.cpus();
        memoryBytes = spec.memoryBytes();
    }

    /** The current and the maximum vCPUs and memory. */
    synchronized Operation.SizeState state() {
        return new Operation.SizeState(cpus, config.cpus(), memoryBytes(), config.memoryBytes());
    }

    synchronized void continueAt(Operation.SizeState size) {
        cpus = Math.clamp(size.cpus(), 1, config.cpus());
        memoryBytes = size.memoryBytes();
    }

    /** Asks the balloon, since a restored VM may have been resized before its snapshot. */
    private long memoryBytes() {
        return spec.mostMemory() > spec.memoryBytes() && spec.maximum().elastic() == null
                ? config.memoryBytes() - machine.devices(VirtioBalloon.class).getFirst().target()
                : memoryBytes;
    }

    /**
     * Sets the guest's memory.
     *
     * @throws ControlException if that exceeds the maximum, or the VM has no balloon
     */
    synchronized void memory(long bytes) throws ControlException {
        long now = memoryBytes();
        boolean elastic = spec.maximum().elastic() != null;
        if (bytes == now && !elastic) {
            return;
        }
        long maximum = config.memoryBytes();
        List<VirtioBalloon> balloons = machine.devices(VirtioBalloon.class);
        if (bytes > maximum || balloons.isEmpty()) {
            throw new ControlException(
                    "cannot %s the VM's %s of memory while it runs; stop it first, and for later changes set --max-memory to %s."
                            .formatted(
                                    bytes > now ? "increase" : "reduce",
                                    MemorySize.format(now),
                                    MemorySize.format(Math.max(bytes, now))));
        }
        if (bytes < VmConfig.LEAST_MEMORY) {
            throw new ControlException(
                    "%s of memory is too little for a guest; the minimum is %s."
                            .formatted(
                                    MemorySize.format(bytes),
                                    MemorySize.format(VmConfig.LEAST_MEMORY)));
        }
        if (elastic) {
            spec = spec.resized(null, bytes);
        } else {
            balloons.getFirst().target(maximum - bytes);
        }
        memoryBytes = bytes;
    }

    /**
     * Checks that the machine has this many vCPUs.
     *
     * @throws ControlException if not
     */
    synchronized void check(long count) throws ControlException {
        if (count < 1 || count > config.cpus()) {
            throw new ControlException(
                    count < 1
                            ? "a guest needs at least one CPU; use 'queztl pause' to suspend it."
                            : "cannot exceed the VM's maximum of %d vCPU%s while it runs; stop it first, and for later changes set --max-cpus to %d."
                                    .formatted(
                                            config.cpus(), config.cpus() == 1 ? "" : "s", count));
        }
    }

    /**
     * Sets the number of online CPUs.
     *
     * @throws ControlException if that exceeds the maximum, or the guest fails to apply it
     */
    void cpus(long count, GuestAgent agent) throws ControlException, InterruptedException {
        check(count);
        agent.await(Operation.AGENT_SECONDS, Operation.AGENT_MOST_SECONDS);
        OutputStream nothing = OutputStream.nullOutputStream();
        GuestProgram program = GuestProgram.script(CPUS.formatted(count));
        try (AgentSession session = agent.start(program, nothing, nothing)) {
            OptionalInt status = session.await(TIMEOUT_MILLIS);
            if (status.isEmpty() || status.getAsInt() != 0) {
                throw new ControlException(
                        "the guest's kernel cannot start or stop CPUs while it runs; restart the VM"
                                + " with --cpus %d.".formatted(count));
            }
        }
        synchronized (this) {
            cpus = (int) count;
            if (spec.maximum().elastic() != null) {
                spec = spec.resized(cpus, null);
            }
        }
    }

    /** Returns the spec, changed to start with the guest's current vCPUs and memory. */
    synchronized VmSpec withCurrentSize(VmSpec stored) {
        return stored.toBuilder()
                .cpus(cpus)
                .memoryBytes(memoryBytes())
                .maximum(spec.maximum())
                .build();
    }

    /** How many vCPUs a reboot brings online. */
    synchronized int bootCpus() {
        return spec.bootCpus() == spec.cpus() ? cpus : spec.bootCpus();
    }

    /** Returns a script that brings this many vCPUs online, or all, for the caller to run. */
    synchronized String cpusScript(int count) {
        int before = cpus;
        cpus = Math.min(count, config.cpus());
        return cpus == before ? "" : CPUS.formatted(cpus);
    }

    /** Whether this many vCPUs are online. */
    synchronized boolean hasOnline(long count) {
        return count == cpus && spec.bootCpus() == spec.cpus();
    }

    /** The limits that the container is to see. */
    synchronized CgroupLimits limits(long cpuPercent) {
        return CgroupLimits.of(spec, memoryBytes(), cpuPercent);
    }
}
