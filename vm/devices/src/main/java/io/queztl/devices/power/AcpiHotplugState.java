package io.queztl.devices.power;

import java.util.List;

/**
 * The state of {@link AcpiHotplug}.
 *
 * @param cpus how many vCPUs are plugged
 * @param ejecting whether the guest has been asked to give up the last of them
 * @param bootBytes the RAM of the memory map
 * @param modules the memory that was plugged since the boot, in ascending order
 * @param changed the slots whose notification the guest has not read, in ascending order
 */
public record AcpiHotplugState(
        int cpus, boolean ejecting, long bootBytes, List<Module> modules, List<Integer> changed) {
    /** A memory module at a guest-physical address. */
    public record Module(long address, long bytes) {}
}
