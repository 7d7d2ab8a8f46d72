package io.queztl.vmm.acpi;

import static io.queztl.vmm.acpi.Aml.define;
import static io.queztl.vmm.acpi.Aml.integer;
import static io.queztl.vmm.acpi.Aml.join;
import static io.queztl.vmm.acpi.Aml.method;
import static io.queztl.vmm.acpi.Aml.name;

import io.queztl.devices.power.AcpiHotplug;
import io.queztl.vmm.layout.Layout;
import java.util.ArrayList;
import java.util.List;

/**
 * The processor and memory devices whose state is in {@link AcpiHotplug} (ACPI specification 6.5,
 * 6.3, 8.4 and 9.11). The registers of slot 00A are the fields S00A, N00A, F00A, L00A and B00A.
 */
final class HotplugSlots {
    /** The method that notifies the devices which have changed. */
    static final String SCAN = "\\_SB.SCAN";

    /** Where a QWordMemory descriptor has its first address, its last one and its size. */
    private static final int FIRST = 14, LAST = 22, SIZE = 38;

    private HotplugSlots() {}

    /** Returns the terms for the scope {@code \_SB}. */
    static byte[] aml(AcpiMachine machine) {
        List<byte[]> fields = new ArrayList<>();
        List<byte[]> devices = new ArrayList<>();
        List<byte[]> scan = new ArrayList<>();
        for (int slot = 0; slot < AcpiHotplug.MODULES + machine.vcpus(); slot++) {
            int cpu = slot - AcpiHotplug.MODULES;
            String id = "%03X".formatted(slot);
            String device = cpu < 0 ? "M" + id : "C%03X".formatted(cpu);
            fields.add(join(Aml.unit("S" + id, 8), Aml.unit("N" + id, 8), Aml.gap(48)));
            fields.add(
                    cpu < 0
                            ? join(
                                    Aml.unit("F" + id, 64),
                                    Aml.unit("L" + id, 64),
                                    Aml.unit("B" + id, 64))
                            : Aml.gap(3 * 64));
            devices.add(
                    Aml.device(
                            device,
                            method("_STA", Aml.returning(name("S" + id))),
                            cpu < 0 ? module(slot, id) : processor(machine, cpu, id)));
            scan.add(Aml.notificationUnlessZero(device, "N" + id));
        }
        return join(
                Aml.memoryFields(
                        "HOTP",
                        Layout.HOTPLUG,
                        AcpiHotplug.window(machine.vcpus()),
                        fields.toArray(byte[][]::new)),
                define("MCRS", Aml.resources(Aml.memoryWindow64(0, 1))),
                Aml.quadWordOf("MCRS", FIRST, "MFST"),
                Aml.quadWordOf("MCRS", LAST, "MLST"),
                Aml.quadWordOf("MCRS", SIZE, "MLEN"),
                join(devices.toArray(byte[][]::new)),
                method("SCAN", scan.toArray(byte[][]::new)));
    }

    /** All modules fill the same buffer; guests plug one device at a time. */
    private static byte[] module(int slot, String id) {
        return join(
                define("_HID", Aml.eisaId("PNP0C80")),
                define("_UID", integer(slot)),
                method(
                        "_CRS",
                        Aml.store(name("F" + id), "MFST"),
                        Aml.store(name("L" + id), "MLST"),
                        Aml.store(name("B" + id), "MLEN"),
                        Aml.returning(name("MCRS"))));
    }

    private static byte[] processor(AcpiMachine machine, int cpu, String id) {
        return join(
                Dsdt.processorIds(cpu),
                define("_MAT", Aml.buffer(AcpiTables.localApic(machine.topology(), cpu, true))),
                cpu == 0 ? new byte[0] : method("_EJ0", 1, Aml.store(integer(0), "S" + id)));
    }
}
