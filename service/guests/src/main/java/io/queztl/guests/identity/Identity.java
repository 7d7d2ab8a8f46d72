package io.queztl.guests.identity;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.devices.net.MacAddress;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.MachineIdentity;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.layout.Layout;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The content of a VM's {@code machine.json} ({@code docs/formats/vms.md}). It is apart from the
 * description, which nodes of 0.5.0 would refuse with a new field. The two are not written
 * together, so entries are matched with devices by their keys, and by order among equal keys.
 *
 * @param uuid for SMBIOS; null for none
 * @param devices an entry for each disk, interface and assigned device; null before the first start
 * @param added how many interfaces have got an address since then
 */
public record Identity(@Nullable String uuid, @Nullable List<Device> devices, int added) {
    static final Identity NONE = new Identity(null, null, 0);

    /**
     * One device.
     *
     * @param key what tells it from the others, and is the same on every node
     * @param slot on the PCI bus; null while all devices are slot after slot
     * @param mac of an interface, unless the description has another
     */
    public record Device(String key, @Nullable Integer slot, @Nullable String mac) {
        /** Checks what may come from a backup or another node. */
        public Device {
            if (slot != null && (slot < SlotOrder.FIRST || slot > Layout.PCI_LAST_SLOT)) {
                throw new IllegalArgumentException("a device cannot have the slot " + slot);
            }
            if (mac != null) {
                MacAddress _ = MacAddress.parse(mac);
            }
        }
    }

    /** Checks what may come from a backup or another node. */
    public Identity {
        if (uuid != null) {
            UUID _ = UUID.fromString(uuid);
        }
        Set<Integer> slots = new HashSet<>();
        for (Device device : devices == null ? List.<Device>of() : devices) {
            if (device.slot != null && !slots.add(device.slot)) {
                throw new IllegalArgumentException("two devices have the slot " + device.slot);
            }
        }
    }

    /** Returns that of a new VM. Images and the stock guest have no UUID. */
    static Identity fresh(Guest guest, String id) {
        return guest.isWholeSystem() || guest instanceof Guest.Kernel
                ? new Identity(uuid(id), null, 0)
                : NONE;
    }

    private static String uuid(String id) {
        return UUID.nameUUIDFromBytes(id.getBytes(StandardCharsets.UTF_8)).toString();
    }

    private static @Nullable String key(DeviceConfig device) {
        return switch (device) {
            // Like a local one, a root disk takes the first slot, also after it has moved to Ceph.
            case DiskConfig disk when SharedRoot.is(disk) -> null;
            case DiskConfig disk -> disk.isDisc() ? "cdrom" : ("disk " + disk.serial()).strip();
            case NetConfig card ->
                    switch (card.link()) {
                        case NetConfig.UserLink _ -> "net user";
                        case NetConfig.TapLink _ -> "net tap";
                        case NetConfig.PasstLink _ -> "net passt";
                        case NetConfig.SwitchLink _ -> "net switch";
                    };
            case VfioConfig host -> "vfio " + host.address();
            default -> null;
        };
    }

    private List<Device> entries() {
        return devices == null ? List.of() : devices;
    }

    private boolean hasSlots() {
        for (Device device : entries()) {
            if (device.slot != null) {
                return true;
            }
        }
        return false;
    }

    /** Returns it with the addresses of the first start. */
    Identity started(VmSpec spec, Supplier<MacAddress> macs) {
        List<Device> all = new ArrayList<>();
        for (DeviceConfig device : spec.devices()) {
            if (key(device) instanceof String key) {
                all.add(
                        new Device(
                                key,
                                null,
                                device instanceof NetConfig ? macs.get().toString() : null));
            }
        }
        return new Identity(uuid, all, added);
    }

    /** Returns the address that the next new interface of a VM gets. */
    MacAddress nextMac(String id) {
        return mac(id, added);
    }

    private static MacAddress mac(String id, int number) {
        return MacAddress.of(id + " interface " + number);
    }

    /**
     * Returns it with exactly the entries of a description's devices, in their order.
     *
     * @param id the VM's
     * @param wanted the slot for a new device; 0 for the one after the last
     */
    Identity following(VmSpec spec, String id, int wanted) {
        List<Device> left = new ArrayList<>(entries());
        List<Device> all = new ArrayList<>();
        int count = added;
        for (DeviceConfig device : spec.devices()) {
            if (key(device) instanceof String key) {
                int at = 0;
                while (at < left.size() && !left.get(at).key.equals(key)) {
                    at++;
                }
                Device entry = at < left.size() ? left.remove(at) : null;
                Integer slot =
                        entry != null ? entry.slot : hasSlots() ? freeSlot(all, wanted) : null;
                String mac = entry == null ? null : entry.mac;
                if (mac == null && device instanceof NetConfig) {
                    mac = mac(id, count++).toString();
                }
                all.add(new Device(key, slot, mac));
            }
        }
        return new Identity(uuid, all, count);
    }

    private @Nullable Integer freeSlot(List<Device> more, int wanted) {
        Set<Integer> taken = new HashSet<>();
        int last = SlotOrder.FIRST; // a root disk's
        for (List<Device> some : List.of(entries(), more)) {
            for (Device device : some) {
                if (device.slot != null) {
                    taken.add(device.slot);
                    last = Math.max(last, device.slot);
                }
            }
        }
        int slot = wanted == 0 || taken.contains(wanted) ? last + 1 : wanted;
        return slot > Layout.PCI_LAST_SLOT ? null : slot;
    }

    /**
     * Fixes the slots, unless they are fixed. The entries must follow the description. A container
     * numbers its interfaces by their order, and so does not need this.
     *
     * @param slots for each of the description's devices; 0 for any
     */
    Identity withSlots(VmSpec spec, List<Integer> slots) {
        if (hasSlots()
                || spec.guest() instanceof Guest.Image image && !image.init()
                || slots.stream().anyMatch(slot -> slot > Layout.PCI_LAST_SLOT)) {
            return this;
        }
        List<Device> all = new ArrayList<>();
        for (int i = 0; i < slots.size(); i++) {
            if (key(spec.devices().get(i)) != null) {
                Device entry = entries().get(all.size());
                all.add(new Device(entry.key, slots.get(i) == 0 ? null : slots.get(i), entry.mac));
            }
        }
        return new Identity(uuid, all, added);
    }

    /** Returns it without the entry of a device; the entries must follow the description. */
    Identity without(VmSpec spec, int position) {
        List<Device> all = new ArrayList<>(entries());
        if (key(spec.devices().get(position)) != null) {
            all.remove(
                    (int)
                            spec.devices().stream()
                                    .limit(position)
                                    .filter(each -> key(each) != null)
                                    .count());
        }
        return new Identity(uuid, all, added);
    }

    /** Returns that of a copy which runs beside this VM. */
    Identity copy(String id) {
        return new Identity(
                uuid == null ? null : uuid(id),
                entries().stream().map(each -> new Device(each.key, each.slot, null)).toList(),
                0);
    }

    /** Returns what a machine that does not boot needs; its saved state has the rest. */
    MachineIdentity ofSavedMachine() {
        return new MachineIdentity(
                uuid == null ? null : UUID.fromString(uuid), List.of(), Map.of());
    }

    /** Returns what a machine needs to boot; the entries must follow the description. */
    MachineIdentity ofMachine(VmSpec spec) {
        List<MacAddress> macs = new ArrayList<>();
        Map<Class<? extends DeviceConfig>, List<Integer>> slots = new HashMap<>();
        if (CloneSpec.hasRootDisk(spec.guest())) {
            slots.put(DiskConfig.class, new ArrayList<>(List.of(0)));
        }
        int index = 0;
        for (DeviceConfig device : spec.devices()) {
            if (key(device) != null) {
                Device entry = entries().get(index++);
                slots.computeIfAbsent(device.getClass(), _ -> new ArrayList<>())
                        .add(entry.slot == null ? 0 : entry.slot);
                if (device instanceof NetConfig card && entry.mac != null) {
                    macs.add(
                            card.mac() instanceof MacAddress given
                                    ? given
                                    : MacAddress.parse(entry.mac));
                }
            }
        }
        return new MachineIdentity(ofSavedMachine().uuid(), macs, hasSlots() ? slots : Map.of());
    }
}
