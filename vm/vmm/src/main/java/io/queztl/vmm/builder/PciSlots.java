package io.queztl.vmm.builder;

import io.queztl.devices.StandardDevices;
import io.queztl.devices.pci.PciHostBridge;
import io.queztl.devices.vfio.AssignedDevice;
import io.queztl.devices.vfio.HostDevice;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioPci;
import io.queztl.machine.state.Snapshottable;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.layout.Layout;

/** Plugs devices into bus 0, slot after slot, and gives them addresses as firmware does. */
final class PciSlots implements StandardDevices.Slots {
    private final Board board;
    private final PciHostBridge bridge;
    private int next = Layout.PCI_FIRST_SLOT;

    PciSlots(Board board, PciHostBridge bridge) {
        this.board = board;
        this.bridge = bridge;
    }

    /**
     * Puts a device into the next free slot; it is closed with the machine.
     *
     * @throws VmException if all slots are taken
     */
    @Override
    public <D extends VirtioDevice & Snapshottable<?>> D add(D device, int classCode) {
        board.closer.add(device);
        int slot = take();
        VirtioPci function =
                new VirtioPci(
                        device,
                        classCode,
                        board.mmio,
                        board.ports,
                        board.apics,
                        board.irqs.line(Layout.pciGsi(slot, 0)));
        bridge.add(slot, 0, function.pci());
        board.parts.add(device.name() + ".pci", function);
        board.parts.add(device.name(), device);
        board.devices.add(device);
        return device;
    }

    /** Puts a device of the host into the next free slot. */
    AssignedDevice add(HostDevice host) {
        int slot = take();
        int gsi = Layout.pciGsi(slot, 0);
        AssignedDevice.Wiring wiring =
                new AssignedDevice.Wiring(
                        board.memory,
                        board.accelerated.barMapper(),
                        board.mmio,
                        board.ports,
                        board.apics,
                        board.irqs.line(gsi),
                        board.peripherals::refused);
        AssignedDevice device = board.closer.add(new AssignedDevice(host, wiring));
        board.ioApic.beforeEndOfInterrupt(gsi, device::endOfInterrupt);
        bridge.add(slot, 0, device.pci());
        return board.parts.add("vfio" + slot, device);
    }

    private int take() {
        if (next > Layout.PCI_LAST_SLOT) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "a VM can have at most %d PCI devices; remove some."
                            .formatted(Layout.PCI_LAST_SLOT - Layout.PCI_FIRST_SLOT + 1));
        }
        return next++;
    }

    /** The slot that was taken last. */
    int last() {
        return next - 1;
    }

    /** Gives all devices addresses. */
    void assignAddresses() {
        long high = Layout.pciMmio64(board.physicalBits);
        try {
            bridge.assignAddresses(
                    Layout.PCI_MMIO32,
                    Layout.PCI_MMIO32 + Layout.PCI_MMIO32_BYTES,
                    high,
                    high + Layout.pciMmio64Bytes(board.physicalBits),
                    Layout.PCI_PORTS,
                    Layout.PCI_PORTS_END);
        } catch (IllegalStateException e) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "the BARs of the assigned devices do not fit into the guest's addresses; add '--cpu host' for the host's address width, or assign fewer devices.",
                    e);
        }
    }
}
