package io.queztl.guests.identity;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PciSlot;
import io.queztl.vmm.layout.Layout;
import java.util.ArrayList;
import java.util.List;

/**
 * Tells where a machine has its devices while no slot is fixed. Results follow the order of a
 * description's devices.
 */
final class SlotOrder {
    /** The entropy device comes first. */
    static final int FIRST = Layout.PCI_FIRST_SLOT + 1;

    private SlotOrder() {}

    /** Returns the slots at a boot, for which the runner adds a root disk and a cloud-init disk. */
    static List<Integer> atBoot(VmSpec spec) {
        boolean seed =
                switch (spec.guest()) {
                    case Guest.Disk disk -> !disk.cloudInit().isEmpty();
                    case Guest.Firmware firmware -> !firmware.cloudInit().isEmpty();
                    default -> false;
                };
        List<DeviceConfig> devices = spec.devices();
        List<Integer> slots = inOrder(devices, DisksInUse.hasLocalRoot(spec) ? FIRST + 1 : FIRST);
        for (int i = devices.size() - 1;
                seed && i >= 0 && !(devices.get(i) instanceof DiskConfig);
                i--) {
            slots.set(i, slots.get(i) + 1);
        }
        return slots;
    }

    /**
     * Returns the slots that the disks and interfaces of a new VM had in its snapshot; 0 for other
     * devices.
     */
    static List<Integer> inSnapshot(VmSpec saved, VmSpec clone) {
        List<Integer> disks = ofKind(saved, DiskConfig.class, "disk");
        List<Integer> cards = ofKind(saved, NetConfig.class, "net");
        if (CloneSpec.hasRootDisk(clone.guest()) && !disks.isEmpty()) {
            disks.removeFirst();
        }
        List<Integer> slots = new ArrayList<>();
        for (DeviceConfig device : clone.devices()) {
            List<Integer> left =
                    device instanceof DiskConfig
                            ? disks
                            : device instanceof NetConfig ? cards : List.of();
            slots.add(left.isEmpty() ? 0 : left.removeFirst());
        }
        return slots;
    }

    private static List<Integer> ofKind(
            VmSpec saved, Class<? extends DeviceConfig> kind, String name) {
        List<Integer> slots = new ArrayList<>();
        if (saved.slots() instanceof List<PciSlot> given) {
            given.stream()
                    .filter(each -> each.device().matches(name + "[0-9]+"))
                    .forEach(each -> slots.add(each.slot()));
            return slots;
        }
        List<Integer> all = inOrder(saved.devices(), FIRST);
        for (int i = 0; i < all.size(); i++) {
            if (kind.isInstance(saved.devices().get(i))) {
                slots.add(all.get(i));
            }
        }
        return slots;
    }

    private static List<Integer> inOrder(List<DeviceConfig> devices, int first) {
        List<Integer> slots = new ArrayList<>();
        int next = first;
        for (DeviceConfig device : devices) {
            slots.add(next);
            next += PciSlot.count(device, devices);
        }
        return slots;
    }
}
