package io.queztl.vmm.acpi;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.vmm.layout.Layout;

/**
 * Tells a kernel that is booted without firmware who made the machine (SMBIOS 3.0, DMTF DSP0134).
 * There is no UUID or serial number, because every copy of a snapshot would have the same.
 */
public final class Smbios {
    private static final String VENDOR = "Queztl";
    private static final int ENTRY_BYTES = 24, ENTRY_CHECKSUM = 5, STRUCTURES_OFFSET = 32;
    private static final int BIOS = 0, SYSTEM = 1, CHASSIS = 3, END = 127;

    private Smbios() {}

    /** Writes the entry point and the structures to {@link Layout#SMBIOS}. */
    public static void write(GuestMemory memory) {
        byte[] structures =
                new ByteWriter()
                        .bytes(bios())
                        .bytes(system())
                        .bytes(chassis())
                        .bytes(structure(END, new ByteWriter()))
                        .toBytes();
        byte[] entry =
                new ByteWriter()
                        .ascii("_SM3_")
                        .u8(0)
                        .u8(ENTRY_BYTES)
                        .u8(3) // version 3.0.0
                        .u16(0)
                        .u16(1) // revision of the entry point
                        .u32(structures.length)
                        .u64(Layout.SMBIOS + STRUCTURES_OFFSET)
                        .toBytes();
        entry[ENTRY_CHECKSUM] = AcpiTables.checksum(entry, entry.length);
        memory.write(Layout.SMBIOS, entry);
        memory.write(Layout.SMBIOS + STRUCTURES_OFFSET, structures);
    }

    private static byte[] bios() {
        final int noCharacteristics = 1 << 3;
        final int acpi = 1;
        final int virtualMachine = 1 << 4;
        ByteWriter fields =
                new ByteWriter()
                        .u8(1) // vendor
                        .u8(2) // version
                        .u16(Layout.ACPI_TABLES >> 4)
                        .u8(3) // date
                        .u8(0) // size of the ROM
                        .u64(noCharacteristics)
                        .u8(acpi)
                        .u8(virtualMachine)
                        .u32(-1); // no release numbers
        return structure(BIOS, fields, VENDOR, "1", "01/01/2026");
    }

    private static byte[] system() {
        final int wokenByPowerSwitch = 6;
        ByteWriter fields =
                new ByteWriter()
                        .u8(1) // manufacturer
                        .u8(2) // product
                        .zeros(18) // version, serial number, UUID
                        .u8(wokenByPowerSwitch)
                        .zeros(2); // SKU, family
        return structure(SYSTEM, fields, VENDOR, "Queztl VM");
    }

    private static byte[] chassis() {
        final int other = 1;
        final int unknown = 2;
        final int safe = 3;
        ByteWriter fields =
                new ByteWriter()
                        .u8(1) // manufacturer
                        .u8(other) // type
                        .zeros(3) // version, serial number, asset tag
                        .u8(safe) // states of boot, power supply and temperature
                        .u8(safe)
                        .u8(safe)
                        .u8(unknown) // security
                        .zeros(9); // OEM data, height, power cords, contained elements, SKU
        return structure(CHASSIS, fields, VENDOR);
    }

    /** Fields refer to the strings by number, from 1. The type is also the handle. */
    private static byte[] structure(int type, ByteWriter fields, String... strings) {
        byte[] body = fields.toBytes();
        return new ByteWriter()
                .u8(type)
                .u8(4L + body.length)
                .u16(type)
                .bytes(body)
                .ascii(String.join("\0", strings))
                .u16(0)
                .toBytes();
    }
}
