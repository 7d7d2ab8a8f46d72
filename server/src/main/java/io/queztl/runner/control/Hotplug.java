package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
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
 * CPUs and memory that a running guest is given, or has taken away. The machine has all that the
 * guest may ever have: the guest's kernel starts and stops CPUs, and a balloon holds memory.
 */
final class Hotplug {
    /** Linux starts and stops each CPU but the first by a file. */
    private static final String CPUS =
            """
            for cpu in /sys/devices/system/cpu/cpu[0-9]*; do
                n=${cpu##*/cpu}
                [ "$n" != 0 ] || continue
                on=0; [ "$n" -ge %d ] || on=1
                [ "$(cat "$cpu/online")" = "$on" ] || echo "$on" >"$cpu/online" || exit 1
            done
            """;

    private static final long ANSWER_MILLIS = 30_000;

    private final VirtualMachine machine;
    private final VmConfig config;
    private final VmSpec spec;
    private int cpus;
    private long memoryBytes;

    /**
     * @param config of the whole machine
     * @param spec which says what the guest begins with
     */
    Hotplug(VirtualMachine machine, VmConfig config, VmSpec spec) {
        this.machine = machine;
        this.config = config;
        this.spec = spec;
        cpus = spec.cpus();
        memoryBytes = spec.memoryBytes();
    }

    /** What it has, and may have. */
    synchronized Operation.SizeState state() {
        return new Operation.SizeState(cpus, config.cpus(), memoryBytes(), config.memoryBytes());
    }

    /** One that was saved may have been given another size before that, which its balloon knows. */
    private long memoryBytes() {
        return spec.mostMemory() > spec.memoryBytes()
                ? config.memoryBytes() - machine.devices(VirtioBalloon.class).getFirst().target()
                : memoryBytes;
    }

    /**
     * Gives it as much memory.
     *
     * @throws ControlException if the machine has not so much, or cannot take any away
     */
    synchronized void memory(long bytes) throws ControlException {
        long now = memoryBytes();
        if (bytes == now) {
            return;
        }
        long most = config.memoryBytes();
        List<VirtioBalloon> balloons = machine.devices(VirtioBalloon.class);
        if (bytes > most || balloons.isEmpty()) {
            throw new ControlException(
                    "the VM has %s of memory and can have no %s; start it with --max-memory %s."
                            .formatted(
                                    MemorySize.format(now),
                                    bytes > now ? "more" : "less",
                                    MemorySize.format(Math.max(bytes, now))));
        }
        if (bytes < VmConfig.LEAST_MEMORY) {
            throw new ControlException(
                    "%s of memory is too little for a guest; leave it at least %s."
                            .formatted(
                                    MemorySize.format(bytes),
                                    MemorySize.format(VmConfig.LEAST_MEMORY)));
        }
        balloons.getFirst().target(most - bytes);
        memoryBytes = bytes;
    }

    /**
     * Checks whether the machine has so many CPUs.
     *
     * @throws ControlException if not
     */
    synchronized void check(long count) throws ControlException {
        if (count < 1 || count > config.cpus()) {
            throw new ControlException(
                    count < 1
                            ? "a guest has one CPU at least; 'queztl pause' stops it."
                            : "the VM has %d vCPU%s and can have no more; start it with --max-cpus %d."
                                    .formatted(
                                            config.cpus(), config.cpus() == 1 ? "" : "s", count));
        }
    }

    /**
     * Has the guest use so many CPUs.
     *
     * @throws ControlException if the machine has not so many, or the guest does not do it
     */
    void cpus(long count, GuestAgent agent) throws ControlException, InterruptedException {
        check(count);
        agent.await(Operation.AGENT_SECONDS, Operation.AGENT_MOST_SECONDS);
        OutputStream nothing = OutputStream.nullOutputStream();
        GuestProgram program = GuestProgram.script(CPUS.formatted(count));
        try (AgentSession session = agent.start(program, nothing, nothing)) {
            OptionalInt status = session.await(ANSWER_MILLIS);
            if (status.isEmpty() || status.getAsInt() != 0) {
                throw new ControlException(
                        "the guest's kernel cannot start or stop CPUs while it runs; restart the VM"
                                + " with --cpus %d.".formatted(count));
            }
        }
        synchronized (this) {
            cpus = (int) count;
        }
    }

    /** The same VM, which begins with what the guest has now. */
    synchronized VmSpec withCurrentSize(VmSpec stored) {
        return stored.with(cpus, memoryBytes());
    }
}
