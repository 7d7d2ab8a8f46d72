package io.queztl.vmm.acpi;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.vmm.layout.Layout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Tells the guest who made the machine, and which one it is (SMBIOS 3.0, DMTF DSP0134). */
public final class Smbios {
    private static final String VENDOR = "Queztl";
    private static final String PRODUCT = "Queztl VM";

    /** A loaded Linux lies in this range of RAM. */
    private static final long KERNEL_START = 16L << 20, KERNEL_END = 128L << 20;

    /** Linux's copies of the product's name and of the UUID, each aligned to four bytes. */
    private static final String KERNEL_COPY = PRODUCT + "\0{3}[0-9a-f-]{36}\0";

    private static final int COPY_UUID = 12, COPY_BYTES = 49;
    private static final int ENTRY_BYTES = 24, ENTRY_CHECKSUM = 5, STRUCTURES_OFFSET = 32;
    private static final int BIOS = 0, SYSTEM = 1, CHASSIS = 3, END = 127;

    private Smbios() {}

    /** Writes the entry point and the structures to {@link Layout#SMBIOS}. */
    public static void write(GuestMemory memory, @Nullable UUID uuid) {
        byte[] structures = structures(uuid);
        memory.write(Layout.SMBIOS, entry(structures));
        memory.write(Layout.SMBIOS + STRUCTURES_OFFSET, structures);
    }

    /**
     * Replaces the UUID of a machine whose Linux has booted with another. The kernel has kept it as
     * text among its early allocations (drivers/firmware/dmi_scan.c), and shows that in sysfs.
     */
    public static void replaceUuid(GuestMemory memory, UUID uuid) {
        write(memory, uuid);
        long start =
                ByteBuffer.wrap(PRODUCT.getBytes(StandardCharsets.US_ASCII))
                        .order(ByteOrder.LITTLE_ENDIAN)
                        .getLong();
        MemorySegment ram = memory.ram();
        long end = Math.min(KERNEL_END, memory.bootBytes()) - COPY_BYTES;
        for (long at = KERNEL_START; at < end; at += Integer.BYTES) {
            if (ram.get(ValueLayout.JAVA_LONG_UNALIGNED, at) == start && isKernelCopy(memory, at)) {
                memory.write(at + COPY_UUID, uuid.toString().getBytes(StandardCharsets.US_ASCII));
                return;
            }
        }
    }

    private static boolean isKernelCopy(GuestMemory memory, long address) {
        byte[] bytes = new byte[COPY_BYTES];
        memory.read(address, bytes, 0, bytes.length);
        return new String(bytes, StandardCharsets.ISO_8859_1).matches(KERNEL_COPY);
    }

    /**
     * Returns the structures.
     *
     * @param uuid null for none
     */
    public static byte[] structures(@Nullable UUID uuid) {
        return new ByteWriter()
                .bytes(bios())
                .bytes(system(uuid))
                .bytes(chassis())
                .bytes(structure(END, new ByteWriter()))
                .toBytes();
    }

    /** Returns the entry point. Firmware replaces the address in it. */
    public static byte[] entry(byte[] structures) {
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
        return entry;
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

    private static byte[] system(@Nullable UUID uuid) {
        long high = uuid == null ? 0 : uuid.getMostSignificantBits();
        long low = uuid == null ? 0 : uuid.getLeastSignificantBits();
        final int wokenByPowerSwitch = 6;
        ByteWriter fields =
                new ByteWriter()
                        .u8(1) // manufacturer
                        .u8(2) // product
                        .zeros(2) // version, serial number
                        .u32(high >>> 32) // the UUID's first three fields are little-endian
                        .u16(high >>> 16 & 0xffff)
                        .u16(high & 0xffff)
                        .u64(Long.reverseBytes(low))
                        .u8(wokenByPowerSwitch)
                        .zeros(2); // SKU, family
        return structure(SYSTEM, fields, VENDOR, PRODUCT);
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
