package io.queztl.vmm.config;

import io.queztl.vmm.layout.Layout;
import java.util.List;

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

    /**
     * Returns how many slots one of a machine's devices takes at its place in their order. All
     * named ports share one slot, which comes last.
     */
    public static int count(DeviceConfig device, List<DeviceConfig> all) {
        return switch (device) {
            case DiskConfig _, NetConfig _, ConsoleConfig _, AgentConfig _ -> 1;
            case ShareConfig _, VsockConfig _, VfioConfig _, BalloonConfig _ -> 1;
            case GpuConfig _ -> all.stream().anyMatch(VsockConfig.class::isInstance) ? 0 : 1;
            case DisplayConfig _ -> 3; // with a keyboard and a tablet
            case PortConfig _, WatchdogConfig _, PanicConfig _ -> 0;
        };
    }
}
