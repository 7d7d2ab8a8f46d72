package io.queztl.vmm.acpi;

import static io.queztl.vmm.acpi.Aml.define;
import static io.queztl.vmm.acpi.Aml.integer;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamRegion;
import io.queztl.vmm.boot.SpareMemory;
import io.queztl.vmm.layout.Layout;
import java.util.ArrayList;
import java.util.List;

/**
 * Memory devices (ACPI specification 6.5, 9.11) for the RAM that a guest does not boot with. The
 * guest plugs one itself, by evaluating its {@code _SUN}, which Linux offers as a file. That method
 * tells {@link SpareMemory} where the slot ends; the host has no other state for them.
 */
final class MemorySlots {
    /** Linux plugs memory in aligned blocks of this size. */
    private static final long BLOCK = 128L << 20;

    private static final int PRESENT = 0x0f;
    private static final int DEVICE_CHECK = 1;

    private MemorySlots() {}

    /** Returns the slots in ascending order; each adds about a quarter. */
    static List<RamRegion> of(GuestMemory memory) {
        List<RamRegion> slots = new ArrayList<>();
        for (RamRegion region : memory.regions()) {
            long end = region.ramOffset() + region.bytes() & -BLOCK;
            long at = Math.max(region.ramOffset(), memory.bootBytes() + BLOCK - 1 & -BLOCK);
            while (at < end) {
                long bytes = Math.min(Math.max(at / 4 & -BLOCK, BLOCK), end - at);
                slots.add(new RamRegion(memory.address(at), bytes, at));
                at += bytes;
            }
        }
        return slots;
    }

    /** {@code _UID} is the memory without the slot, and {@code _SUN} its size, both in MiB. */
    static byte[] aml(GuestMemory memory) {
        List<byte[]> devices = new ArrayList<>();
        long before = memory.bootBytes();
        for (RamRegion slot : of(memory)) {
            String name = "M%03X".formatted(devices.size());
            devices.add(
                    Aml.device(
                            name,
                            define("_HID", Aml.eisaId("PNP0C80")),
                            define("_UID", integer(before >> 20)),
                            define("_STA", integer(0)),
                            define(
                                    "_CRS",
                                    Aml.resources(
                                            Aml.memoryWindow64(
                                                    slot.guestPhysical(), slot.bytes()))),
                            Aml.method(
                                    "_SUN",
                                    Aml.store(
                                            integer((slot.guestPhysical() + slot.bytes()) >> 20),
                                            "MEND"),
                                    Aml.store(integer(PRESENT), "_STA"),
                                    Aml.notification(name, DEVICE_CHECK),
                                    Aml.returning(integer(slot.bytes() >> 20)))));
            before += slot.bytes();
        }
        return Aml.scope(
                "\\_SB",
                Aml.portField("MPRT", Layout.SPARE_MEMORY_PORT + SpareMemory.ROOM, "MEND"),
                Aml.join(devices.toArray(byte[][]::new)));
    }
}
