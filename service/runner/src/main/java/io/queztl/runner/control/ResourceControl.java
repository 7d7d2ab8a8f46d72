package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.MemoryPromise;
import io.queztl.devices.power.AcpiHotplug;
import io.queztl.devices.virtio.balloon.BalloonStatistics;
import io.queztl.devices.virtio.balloon.VirtioBalloon;
import io.queztl.linux.Log;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.boot.RebootSettings;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Changes the resources of a running VM: limits, vCPUs, memory, balloon and disks. */
public final class ResourceControl {
    /** How long the guest may take to report its memory statistics. */
    private static final long STATISTICS_MILLIS = 3000;

    private final RunningVm vm;
    private final VirtualMachine machine;
    private final VmConfig config;
    private final Hotplug hotplug;

    /** Replaces {@link #hotplug} for a machine with ACPI slots; otherwise null. */
    private final @Nullable SlotResizer slots;

    private final MemoryPromise promise;

    /**
     * Creates the control of a VM.
     *
     * @param config the whole machine, with the maximum of vCPUs and memory
     * @param spec gives the vCPUs and memory that the guest starts with
     */
    public ResourceControl(RunningVm vm, VmConfig config, VmSpec spec, MemoryPromise promise) {
        this.promise = promise;
        this.vm = vm;
        this.config = config;
        machine = vm.machine();
        hotplug = new Hotplug(machine, config, spec);
        slots =
                machine.sizeSlots() instanceof AcpiHotplug device
                        ? new SlotResizer(machine, device, vm.onlining())
                        : null;
    }

    /**
     * Sets the limits that {@code text} names, if it is not null, and returns all limits.
     *
     * @throws ControlException if a limit is invalid
     */
    Operation.LimitState limit(@Nullable String text) throws ControlException {
        if (text != null) {
            try {
                machine.limit(machine.limits().parse(text));
            } catch (VmException e) {
                throw new ControlException(e);
            }
            showLimits();
            vm.persist(spec -> spec.with(machine.limits()));
        }
        Limits now = machine.limits();
        return new Operation.LimitState(
                now.cpuPercent(),
                now.diskBytes(),
                now.diskOperations(),
                now.netBytes(),
                now.cpuShares());
    }

    private void showLimits() {
        vm.showLimits(() -> hotplug.limits(machine.limits().cpuPercent()));
    }

    /** The current and the maximum vCPUs and memory. */
    public Operation.SizeState size() {
        return slots == null ? hotplug.state() : slots.state();
    }

    /** Returns a spec of this VM, with the size that a guest which plugs its memory has now. */
    public VmSpec withElasticSize(VmSpec spec) {
        if (slots != null) {
            return slots.withCurrentSize(spec);
        }
        return spec.maximum().elastic() == null ? spec : hotplug.withCurrentSize(spec);
    }

    /** The memory that a guest with spare RAM is limited to; 0 if only its machine limits it. */
    public long elasticLimit() {
        return slots == null ? hotplug.limits(0).elasticBytes() : slots.pluggedBytes();
    }

    /** Returns what a reboot is to apply, now that the machine has these devices. */
    public RebootSettings rebootSettings(List<DeviceConfig> devices, Map<String, String> mounts) {
        return new RebootSettings(
                devices, mounts, hotplug.bootCpus(), hotplug.limits(machine.limits().cpuPercent()));
    }

    /** For a new VM from a snapshot, which has the guest's memory size only in its balloon. */
    public void recordRestoredSize(VmSpec saved) {
        long bytes = size().memoryBytes();
        if (bytes != saved.memoryBytes() && bytes >= VmConfig.LEAST_MEMORY) {
            vm.persistOrWarn(stored ->
                    stored.memoryBytes() == saved.memoryBytes()
                            ? stored.resized(null, bytes)
                            : stored);
        }
    }

    /**
     * Gives a guest that was rolled back, and has not resumed, the size and limits of its VM's
     * definition, as far as the saved machine has room.
     */
    public void applyDefinedSize(VmSpec saved, @Nullable GuestAgent agent) {
        if (config.nodes() > 1 || !(vm.stored() instanceof VmSpec definition)) {
            return;
        }
        if (slots != null) {
            Thread.ofPlatform()
                    .daemon()
                    .name("queztl-resize")
                    .start(() -> resizeRestored(definition));
            return;
        }
        if (saved.hasOwnBalloon()) {
            try {
                long bytes = Math.min(definition.memoryBytes(), config.memoryBytes());
                promise.claim(bytes);
                hotplug.memory(bytes);
            } catch (CommandException | ControlException e) {
                Log.warn(
                        ResourceControl.class,
                        "cannot resize the restored guest",
                        e,
                        "it has the memory of its snapshot");
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        if (agent != null) {
            String script = hotplug.cpusScript(definition.cpus());
            if (RunningVm.isContainer(saved)) {
                script += hotplug.limits(machine.limits().cpuPercent()).updateScript();
            }
            if (!script.isEmpty()) {
                agent.setupOnce(script);
            }
        }
    }

    private void resizeRestored(VmSpec definition) {
        Operation.SizeState now = size();
        long cpus = Math.min(definition.cpus(), now.maxCpus());
        long bytes = Math.min(definition.memoryBytes(), now.maxMemoryBytes());
        try {
            if (slots != null && (cpus != now.cpus() || bytes != now.memoryBytes())) {
                promise.claim(bytes);
                slots.resize(cpus, bytes);
            }
        } catch (CommandException | ControlException e) {
            Log.warn(
                    ResourceControl.class,
                    "cannot resize the restored guest",
                    e,
                    "repeat the change with 'queztl update'");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Takes over the size that the guest had before a migration. */
    public void continueAt(Operation.SizeState size) {
        hotplug.continueAt(size);
    }

    /**
     * Changes the guest's vCPUs and memory; null leaves a value as it is.
     *
     * @throws ControlException if a value exceeds the maximum, or the guest refuses it
     */
    Operation.SizeState resize(@Nullable Long cpus, @Nullable Long memoryBytes)
            throws ControlException, InterruptedException {
        if (config.nodes() > 1 && (cpus != null || memoryBytes != null)) {
            throw new ControlException(
                    "a running VM with NUMA nodes cannot be resized; stop it first.");
        }
        if (slots != null) {
            if (cpus != null || memoryBytes != null) {
                resize(slots, cpus, memoryBytes);
            }
            return size();
        }
        if (cpus != null) {
            hotplug.check(cpus);
        }
        if (memoryBytes != null) {
            try {
                if (memoryBytes <= config.memoryBytes()) {
                    promise.claim(memoryBytes);
                }
            } catch (CommandException e) {
                throw new ControlException(e);
            }
            hotplug.memory(memoryBytes);
        }
        if (cpus != null && !hotplug.hasOnline(cpus)) {
            hotplug.cpus(cpus, vm.agent());
        }
        if (cpus != null || memoryBytes != null) {
            showLimits();
            vm.persist(hotplug::withCurrentSize);
        }
        return hotplug.state();
    }

    private void resize(SlotResizer resizer, @Nullable Long cpus, @Nullable Long memoryBytes)
            throws ControlException, InterruptedException {
        vm.requireUnpaused(false);
        try {
            resizer.check(cpus, memoryBytes);
            if (memoryBytes != null) {
                promise.claim(memoryBytes);
            }
        } catch (CommandException e) {
            throw new ControlException(e);
        } catch (VmException e) {
            throw new ControlException(e);
        }
        try {
            resizer.resize(cpus, memoryBytes);
        } finally {
            vm.persist(resizer::withCurrentSize);
        }
    }

    /**
     * Sets the balloon's target, if {@code bytes} is not null.
     *
     * @return the balloon's size and the guest's memory statistics
     * @throws ControlException if the VM has no balloon, or the target leaves the guest no memory
     */
    Operation.BalloonState balloon(@Nullable Long bytes)
            throws ControlException, InterruptedException {
        List<VirtioBalloon> balloons = machine.devices(VirtioBalloon.class);
        if (balloons.isEmpty()) {
            throw new ControlException("the VM has no balloon; start it with --balloon 0.");
        }
        VirtioBalloon balloon = balloons.getFirst();
        if (bytes != null) {
            long all = slots == null ? config.memoryBytes() : slots.pluggedBytes();
            if (bytes < 0 || bytes >= all) {
                throw new ControlException(
                        "the balloon cannot hold all of the guest's %s; give a smaller size."
                                .formatted(MemorySize.format(all)));
            }
            balloon.target(bytes);
        }
        BalloonStatistics s = balloon.statistics(STATISTICS_MILLIS);
        return s == null
                ? new Operation.BalloonState(
                        balloon.target(), balloon.actual(), null, null, null, null)
                : new Operation.BalloonState(
                        balloon.target(),
                        balloon.actual(),
                        s.totalBytes(),
                        s.freeBytes(),
                        s.availableBytes(),
                        s.cachesBytes());
    }

    /**
     * Grows a disk.
     *
     * @throws ControlException if there is no such disk, or it cannot grow
     */
    void resizeDisk(long disk, long bytes) throws ControlException {
        try {
            machine.resizeDisk(Math.clamp(disk, -1, Integer.MAX_VALUE), bytes);
        } catch (VmException e) {
            throw new ControlException(e);
        }
    }

    /**
     * Copies the current content of a disk to a file.
     *
     * @throws ControlException if there is no such disk, or the copy fails
     */
    void copyDisk(long disk, String file) throws ControlException, InterruptedException {
        try {
            machine.copyDisk(Math.clamp(disk, -1, Integer.MAX_VALUE), Path.of(file));
        } catch (VmException e) {
            throw new ControlException(e);
        } catch (IOException | InvalidPathException e) {
            throw new ControlException(
                    "cannot copy disk %d to %s: %s.".formatted(disk, file, e.getMessage()), e);
        }
    }
}
