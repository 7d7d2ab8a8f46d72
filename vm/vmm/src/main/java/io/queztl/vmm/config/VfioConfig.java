package io.queztl.vmm.config;

import java.util.Locale;

/**
 * A PCI function of the host that is assigned to the guest by VFIO.
 *
 * @param address such as {@code 0000:03:00.0}; the domain may be left out
 */
public record VfioConfig(String address) implements DeviceConfig {
    private static final String BUS_SLOT_FUNCTION = "\\p{XDigit}{2}:[01]\\p{XDigit}\\.[0-7]";

    /**
     * Brings the address into the form that sysfs uses.
     *
     * @throws VmException if it is not a PCI address
     */
    public VfioConfig {
        if (address.matches(BUS_SLOT_FUNCTION)) {
            address = "0000:" + address;
        } else if (!address.matches("\\p{XDigit}{4,8}:" + BUS_SLOT_FUNCTION)) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "--vfio takes a PCI address such as 0000:03:00.0, not '%s'; 'lspci -D' lists them."
                            .formatted(address));
        }
        address = address.toLowerCase(Locale.ROOT);
    }

    /** Names the device in messages. */
    public String describe() {
        return "the PCI device " + address;
    }
}
