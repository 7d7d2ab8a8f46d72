package io.queztl.vmm.config;

import io.queztl.vmm.layout.Layout;

/**
 * Where a VirtIO device is on the PCI bus. A list of them has the devices of one kind in the order
 * of the configuration.
 *
 * @param device its name in the machine's state, such as {@code disk2}
 */
public record PciSlot(String device, int slot) {
    /** Checks what may come from a snapshot. */
    public PciSlot {
        if (!device.matches("[!-~]{1,300}")
                || slot < Layout.PCI_FIRST_SLOT
                || slot > Layout.PCI_LAST_SLOT) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "'slots' needs the names of devices, and slots from %d to %d."
                            .formatted(Layout.PCI_FIRST_SLOT, Layout.PCI_LAST_SLOT));
        }
    }
}
