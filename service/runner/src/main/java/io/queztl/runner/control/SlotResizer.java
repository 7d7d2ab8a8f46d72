package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.VmSpec;
import io.queztl.devices.power.AcpiHotplug;
import io.queztl.devices.virtio.balloon.BalloonStatistics;
import io.queztl.devices.virtio.balloon.VirtioBalloon;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.vcpu.VcpuThread;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Resizes a whole system, which needs no agent for that ({@code docs/inside/hot-plug.md}). vCPUs
 * and memory modules are plugged by ACPI. Modules stay, and a balloon holds what the guest is to do
 * without. A change returns once the guest has followed it.
 */
final class SlotResizer {
    /** How long a guest may make no progress. */
    private static final long PATIENCE_MILLIS = 20_000;

    private static final long POLL_MILLIS = 100;

    /** Linux may take the page descriptors of new memory from its total. */
    private static final int OVERHEAD_DIVISOR = 16;

    private final VirtualMachine machine;
    private final AcpiHotplug slots;
    private final VirtioBalloon balloon;
    private final GuestOnlining onlining;

    /** The total that the guest reports once all plugged memory is online; 0 if it has. */
    private long awaitedTotal; // guarded by this

    SlotResizer(VirtualMachine machine, AcpiHotplug slots, GuestOnlining onlining) {
        this.machine = machine;
        this.slots = slots;
        this.onlining = onlining;
        balloon = machine.devices(VirtioBalloon.class).getFirst();
    }

    /** The current and the maximum vCPUs and memory. */
    Operation.SizeState state() {
        return new Operation.SizeState(
                slots.cpus(), machine.vcpus().size(), memoryBytes(), slots.maxMemoryBytes());
    }

    /** The memory that the guest can reach, with that in the balloon. */
    long pluggedBytes() {
        return slots.memoryBytes();
    }

    private long memoryBytes() {
        return Math.max(slots.memoryBytes() - balloon.target(), VmConfig.LEAST_MEMORY);
    }

    /** Returns a spec with the guest's current size. */
    VmSpec withCurrentSize(VmSpec spec) {
        VmSpec.Maximum old = spec.maximum();
        int cpus = slots.cpus();
        long bytes = memoryBytes();
        return spec.toBuilder()
                .cpus(cpus)
                .memoryBytes(bytes)
                .maximum(old.covering(cpus, bytes))
                .build();
    }

    /**
     * Checks that the machine can have a size; null stands for the current value.
     *
     * @throws ControlException if it cannot
     */
    void check(@Nullable Long cpus, @Nullable Long bytes) throws ControlException {
        Operation.SizeState now = state();
        if (cpus != null && (cpus < 1 || cpus > now.maxCpus())) {
            throw new ControlException(
                    "the VM can have 1 to %d vCPUs while it runs; stop it to give it %d."
                            .formatted(now.maxCpus(), cpus));
        }
        if (bytes == null) {
            return;
        }
        VmConfig.checkSize(1, bytes);
        if (bytes > now.maxMemoryBytes()) {
            throw new ControlException(
                    "the VM can have up to %s of memory while it runs; stop it to give it %s."
                            .formatted(
                                    MemorySize.format(now.maxMemoryBytes()),
                                    MemorySize.format(bytes)));
        }
    }

    /**
     * Applies a size that has passed {@link #check}. What is added stays, also after a failure.
     *
     * @throws ControlException if the guest does not follow
     */
    synchronized void resize(@Nullable Long cpus, @Nullable Long bytes)
            throws ControlException, InterruptedException {
        onlining.awaitBoot();
        if (bytes != null && bytes < memoryBytes()) {
            shrinkMemory(bytes);
        } else if (bytes != null && bytes > memoryBytes()) {
            growMemory(bytes);
        }
        if (cpus != null && cpus < slots.cpus()) {
            ejectCpus(cpus);
        } else if (cpus != null) {
            slots.plugCpus(Math.toIntExact(cpus));
        }
        awaitOnline(cpus != null, bytes != null);
    }

    private void ejectCpus(long count) throws ControlException, InterruptedException {
        while (slots.cpus() > count) {
            if (!slots.ejectCpu(PATIENCE_MILLIS)) {
                throw new ControlException(
                        "the guest has not given up vCPU %d; wait until it has booted, or stop the VM first."
                                .formatted(slots.cpus() - 1));
            }
        }
    }

    private void growMemory(long bytes) throws InterruptedException {
        long added = bytes - memoryBytes();
        if (bytes > slots.memoryBytes() || awaitedTotal > 0) {
            long before = awaitedTotal > 0 ? awaitedTotal : total();
            awaitedTotal = before + added - added / OVERHEAD_DIVISOR;
        }
        slots.plugMemory(bytes);
        balloon.target(slots.memoryBytes() - bytes);
    }

    private void shrinkMemory(long bytes) throws ControlException, InterruptedException {
        long removed = memoryBytes() - bytes;
        BalloonStatistics now = balloon.statistics(PATIENCE_MILLIS);
        if (now == null) {
            throw new ControlException(
                    "cannot reduce the memory while the VM runs: its guest has no driver for the balloon (virtio_balloon), or has not booted; stop the VM first.");
        }
        if (now.availableBytes() >= 0 && now.availableBytes() < removed) {
            throw new ControlException(
                    "cannot take %s of memory from the guest: it has only %dM available; free some in the guest, or stop the VM first."
                            .formatted(MemorySize.format(removed), now.availableBytes() >> 20));
        }
        long before = balloon.target();
        balloon.target(before + removed);
        long since = System.nanoTime();
        for (long most = 0; balloon.actual() < balloon.target(); Thread.sleep(POLL_MILLIS)) {
            if (balloon.actual() > most) {
                most = balloon.actual();
                since = System.nanoTime();
            } else if (isOverdue(since)) {
                balloon.target(before);
                throw new ControlException(
                        "the guest has not given up %s of memory; free some in the guest, or stop the VM first."
                                .formatted(MemorySize.format(removed)));
            }
        }
        awaitedTotal = Math.max(awaitedTotal - removed, 0);
    }

    /** The guest finds new devices in its own time, so its agent is asked again and again. */
    private void awaitOnline(boolean cpus, boolean memory)
            throws ControlException, InterruptedException {
        long since = System.nanoTime();
        for (long best = 0; ; Thread.sleep(POLL_MILLIS)) {
            int started = startedCpus();
            boolean lacksCpus = cpus && started < slots.cpus();
            long total = memory && awaitedTotal > 0 ? total() : 0;
            if (memory && total >= awaitedTotal) {
                awaitedTotal = 0;
            }
            boolean lacksMemory = memory && awaitedTotal > 0;
            if (!lacksCpus && !lacksMemory) {
                return;
            }
            if (started + total > best) {
                best = started + total;
                since = System.nanoTime();
            } else if (isOverdue(since)) {
                throw new ControlException(notOnline(lacksCpus, lacksMemory));
            }
            onlining.request(lacksCpus, lacksMemory);
        }
    }

    private static String notOnline(boolean cpus, boolean memory) {
        return "the VM has its new size, but its guest does not use the new %s yet; reboot it, or run this in it: echo 1 | tee%s%s"
                .formatted(
                        !memory ? "vCPUs" : cpus ? "vCPUs and memory" : "memory",
                        cpus ? " /sys/devices/system/cpu/*/online" : "",
                        memory ? " /sys/devices/system/memory/*/online" : "");
    }

    private int startedCpus() throws InterruptedException {
        int count = 0;
        for (VcpuThread vcpu : machine.vcpus()) {
            count += vcpu.isPlugged() && vcpu.isStarted() ? 1 : 0;
        }
        return count;
    }

    /** Returns the total memory that the guest reports; 0 if it reports none. */
    private long total() throws InterruptedException {
        return balloon.isDriven()
                        && balloon.statistics(PATIENCE_MILLIS) instanceof BalloonStatistics now
                ? Math.max(now.totalBytes(), 0)
                : 0;
    }

    private boolean isOverdue(long since) {
        return machine.ended()
                || System.nanoTime() - since > TimeUnit.MILLISECONDS.toNanos(PATIENCE_MILLIS);
    }
}
