package io.queztl.vmm.acpi;

import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.Topology;

/**
 * What the ACPI tables say of the machine beyond its fixed layout.
 *
 * @param vcpus number of vCPUs
 * @param serialPorts 16550s present, 0 to 4, from COM1 on
 * @param i8042 whether there is a keyboard controller worth probing (a reset line alone is not)
 * @param hpet whether there is an HPET
 * @param watchdog whether there is a watchdog
 * @param panic whether there is a port to report panics at
 * @param pci which addresses belong to the PCI bus
 * @param nodes number of NUMA nodes
 * @param pluggedCpus how many of the vCPUs the guest boots with; 0 for a machine without hot plug
 */
public record AcpiMachine(
        int vcpus,
        int serialPorts,
        boolean i8042,
        boolean hpet,
        boolean watchdog,
        boolean panic,
        PciWindows pci,
        int nodes,
        int pluggedCpus) {
    /** A machine without the optional devices, whose addresses are given by us. */
    public AcpiMachine(int vcpus, int serialPorts, boolean i8042, boolean hpet) {
        this(
                vcpus,
                serialPorts,
                i8042,
                hpet,
                false,
                false,
                PciWindows.fixed(CpuModel.PHYSICAL_BITS),
                1,
                0);
    }

    /** Returns a copy with these optional devices. */
    public AcpiMachine with(boolean hasWatchdog, boolean hasPanic) {
        return new AcpiMachine(
                vcpus, serialPorts, i8042, hpet, hasWatchdog, hasPanic, pci, nodes, pluggedCpus);
    }

    /** Returns a copy with that many NUMA nodes. */
    public AcpiMachine withNodes(int count) {
        return new AcpiMachine(
                vcpus, serialPorts, i8042, hpet, watchdog, panic, pci, count, pluggedCpus);
    }

    /** Returns a copy with slots for vCPUs and memory, unless {@code count} is 0. */
    public AcpiMachine withPluggedCpus(int count) {
        return new AcpiMachine(vcpus, serialPorts, i8042, hpet, watchdog, panic, pci, nodes, count);
    }

    boolean hasHotplug() {
        return pluggedCpus != 0;
    }

    Topology topology() {
        return new Topology(vcpus, nodes);
    }

    /** The usual machine: COM1, no keyboard, an HPET. */
    public static AcpiMachine of(int vcpus) {
        return new AcpiMachine(vcpus, 1, false, true);
    }

    /** Returns a copy with other PCI address windows. */
    public AcpiMachine withPci(PciWindows windows) {
        return new AcpiMachine(
                vcpus, serialPorts, i8042, hpet, watchdog, panic, windows, nodes, pluggedCpus);
    }
}
