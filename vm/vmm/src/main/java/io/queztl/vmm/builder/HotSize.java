package io.queztl.vmm.builder;

import io.queztl.devices.legacy.Cmos;
import io.queztl.devices.power.AcpiHotplug;
import io.queztl.devices.power.AcpiPm;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.balloon.VirtioBalloon;
import io.queztl.vmm.boot.MemoryMap;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.layout.Layout;
import io.queztl.vmm.vcpu.VcpuThread;
import java.util.List;

/** Connects the slots for vCPUs and memory to the rest of a machine. */
final class HotSize implements AcpiHotplug.Machine {
    /** An interrupt message's data for INIT, and where its address has the APIC id. */
    private static final int INIT = 5 << 8, DESTINATION_SHIFT = 12;

    private final Board board;
    private final AcpiPm power;
    private final Cmos cmos;
    private final AcpiHotplug slots;
    private volatile List<VcpuThread> vcpus = List.of();

    /** Adds the slots to a board. */
    HotSize(Board board, AcpiPm power, Cmos cmos) {
        this.board = board;
        this.power = power;
        this.cmos = cmos;
        int most = board.config.cpus();
        slots = new AcpiHotplug(board.memory, board.config.pluggedCpus(), most, this);
        board.parts.add("hotplug", slots);
        board.mmio.add(Layout.HOTPLUG, AcpiHotplug.window(most), slots);
    }

    AcpiHotplug slots() {
        return slots;
    }

    /** Takes over the threads of all vCPUs, before they start. */
    void threads(List<VcpuThread> all) {
        vcpus = all;
        run(slots.cpus());
    }

    @Override
    public void signal() {
        power.event(Layout.HOTPLUG_EVENT);
    }

    /** That also drops the start-up signal which firmware has broadcast. */
    @Override
    public void initialize(int cpu) {
        board.apics.send(Layout.LOCAL_APIC | (long) cpu << DESTINATION_SHIFT, INIT);
    }

    @Override
    public void run(int cpus) {
        vcpus.forEach(vcpu -> vcpu.plugged(vcpu.index() < cpus));
    }

    /** What the balloon holds is unplugged, except where a loaded kernel may have its initrd. */
    @Override
    public long bootBytes(long plugged, long first) {
        long least = board.config.firmware() == null ? first : VmConfig.LEAST_MEMORY;
        for (VirtioDevice device : board.devices) {
            if (device instanceof VirtioBalloon balloon) {
                long size = Math.max(plugged - balloon.target(), VmConfig.LEAST_MEMORY);
                long bytes = Math.max(size, least);
                balloon.target(bytes - size);
                return bytes;
            }
        }
        return plugged;
    }

    @Override
    public void describe(int cpus) {
        long low = MemoryMap.lowRamEnd(board.memory);
        cmos.memorySize(low, board.memory.bootBytes() - low);
        board.rewriteTables.run();
    }
}
