package io.queztl.vmm.config;

import io.queztl.devices.net.MacAddress;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * What a guest recognizes its machine by, and what must therefore be the same at each boot.
 *
 * @param uuid for SMBIOS; null for none
 * @param macs of the network interfaces in order, for those that have none configured
 * @param slots the PCI slots of the devices of a kind in order; 0 or none for any free slot
 */
public record MachineIdentity(
        @Nullable UUID uuid,
        List<MacAddress> macs,
        Map<Class<? extends DeviceConfig>, List<Integer>> slots) {
    /** That of a machine that boots only once. */
    public static final MachineIdentity NONE = new MachineIdentity(null, List.of(), Map.of());

    /** Returns the slot of the device that has an index among those of its kind; 0 for any. */
    public int slot(Class<? extends DeviceConfig> kind, int index) {
        List<Integer> ofKind = slots.getOrDefault(kind, List.of());
        return index < ofKind.size() ? ofKind.get(index) : 0;
    }
}
