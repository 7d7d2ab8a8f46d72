package io.queztl.vmm.acpi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.Prerequisites;
import io.queztl.vmm.boot.BootException;
import io.queztl.vmm.layout.Layout;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The tables as a guest finds them, and as ACPICA's compiler reads them. */
class AcpiTablesTest {
    private static final long RAM = 16 << 20;

    @Test
    void write_putsRsdpWhereGuestsLook() {
        try (GuestMemory memory = new GuestMemory(RAM)) {
            long rsdp = AcpiTables.write(memory, AcpiMachine.of(2));
            assertThat(rsdp).isEqualTo(Layout.ACPI_TABLES);
            byte[] bytes = new byte[36];
            memory.read(rsdp, bytes, 0, 36);
            assertThat(new String(bytes, 0, 8, StandardCharsets.US_ASCII)).isEqualTo("RSD PTR ");
            assertThat(sum(bytes, 20)).isZero();
            assertThat(sum(bytes, 36)).isZero();
            assertThat(bytes[15]).as("revision").isEqualTo((byte) 2);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 4, 255, 256, AcpiTables.MAXIMUM_VCPUS})
    void write_allTablesHaveChecksumZeroAndFit(int vcpus) {
        try (GuestMemory memory = new GuestMemory(RAM)) {
            Map<String, byte[]> tables = find(memory, vcpus, 0);
            assertThat(tables).containsKeys("XSDT", "FACP", "APIC", "HPET", "MCFG", "WDAT", "DSDT");
            tables.forEach((name, bytes) -> assertThat(sum(bytes, bytes.length)).as(name).isZero());
        }
    }

    @Test
    void rsdt_listsTheTablesOfTheXsdt() {
        try (GuestMemory memory = new GuestMemory(RAM)) {
            long rsdp = AcpiTables.write(memory, AcpiMachine.of(2));
            long rsdt = memory.read32(rsdp + 16);
            long xsdt = memory.read64(rsdp + 24);
            int count = (memory.read32(xsdt + 4) - 36) / 8;
            byte[] table = new byte[memory.read32(rsdt + 4)];
            memory.read(rsdt, table, 0, table.length);
            assertThat(table).hasSize(36 + 4 * count).startsWith('R', 'S', 'D', 'T');
            assertThat(sum(table, table.length)).isZero();
            for (long i = 0; i < count; i++) {
                assertThat((long) memory.read32(rsdt + 36 + 4 * i))
                        .isEqualTo(memory.read64(xsdt + 36 + 8 * i));
            }
        }
    }

    @Test
    void madt_namesEveryVcpuOnce() {
        try (GuestMemory memory = new GuestMemory(RAM)) {
            byte[] madt = Objects.requireNonNull(find(memory, 300, 0).get("APIC"));
            int local = 0;
            int x2 = 0;
            for (int at = 44; at < madt.length; at += madt[at + 1]) {
                local += madt[at] == 0 ? 1 : 0;
                x2 += madt[at] == 9 ? 1 : 0;
            }
            assertThat(local).isEqualTo(255);
            assertThat(x2).isEqualTo(45);
        }
    }

    @Test
    void dsdt_namesTheGenerationId() {
        try (GuestMemory memory = new GuestMemory(RAM)) {
            byte[] dsdt = Objects.requireNonNull(find(memory, 1, 0).get("DSDT"));
            assertThat(new String(dsdt, StandardCharsets.ISO_8859_1))
                    // What Linux and Windows match, and the address as low and high half.
                    .contains("VM_Gen_Counter\0", "VMGENCTR\0", "ADDR\22\10\2\14\0\0\325\376\0")
                    // Method (_E05) { Notify (\_SB.VGEN, 0x80) }
                    .contains("_E05\0\206\\._SB_VGEN\12\200");
            byte[] fadt = Objects.requireNonNull(find(memory, 1, 0).get("FACP"));
            assertThat(fadt[80] | fadt[81] << 8).isEqualTo(Layout.GPE0_PORT);
            assertThat(fadt[92]).isEqualTo((byte) 4);
        }
    }

    @Test
    void write_tooManyVcpus_isRefused() {
        try (GuestMemory memory = new GuestMemory(RAM)) {
            assertThatThrownBy(() -> AcpiTables.write(memory, AcpiMachine.of(100_000)))
                    .isInstanceOf(BootException.class);
        }
    }

    @ParameterizedTest
    @CsvSource({"1, 0", "300, 0", "4, 2"})
    void tables_areAcceptedByAcpica(int vcpus, int plugged, @TempDir Path folder) throws Exception {
        Prerequisites.require(iaslExists(), "iasl is not installed");
        try (GuestMemory memory = new GuestMemory(RAM)) {
            for (Map.Entry<String, byte[]> table : find(memory, vcpus, plugged).entrySet()) {
                String name = table.getKey().toLowerCase(Locale.ROOT);
                Files.write(folder.resolve(name + ".aml"), table.getValue());
                String disassembly = run(folder, "iasl", "-d", name + ".aml");
                assertThat(disassembly)
                        .as(name)
                        .doesNotContainIgnoringCase("error")
                        .doesNotContainIgnoringCase("invalid")
                        .doesNotContainIgnoringCase("incorrect")
                        .doesNotContainIgnoringCase("unknown");
                assertThat(Files.readString(folder.resolve(name + ".dsl")))
                        .doesNotContain("**** ")
                        .doesNotContain("Incorrect");
                // Its "_HID suffix must be all hex digits" is not so in the name QEMUVGID.
                String compilation =
                        run(folder, "iasl", "-vw", "6035", "-p", name + "-again", name + ".dsl");
                assertThat(compilation).as(name).contains(" 0 Errors");
                if (table.getKey().equals("DSDT")) {
                    assertThat(compilation).contains(" 0 Warnings");
                }
            }
        }
    }

    private static boolean iaslExists() throws InterruptedException {
        try {
            Process p =
                    new ProcessBuilder("iasl", "-v")
                            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                            .redirectErrorStream(true)
                            .start();
            p.waitFor();
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private static String run(Path folder, String... command) throws Exception {
        Process p =
                new ProcessBuilder(command)
                        .directory(folder.toFile())
                        .redirectErrorStream(true)
                        .start();
        String output = new String(p.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(p.waitFor(60, TimeUnit.SECONDS)).isTrue();
        assertThat(p.exitValue()).as(List.of(command) + "\n" + output).isZero();
        return output;
    }

    /** Follows the pointers from the RSDP as a guest does. */
    private static Map<String, byte[]> find(GuestMemory memory, int vcpus, int plugged) {
        long rsdp =
                AcpiTables.write(
                        memory, AcpiMachine.of(vcpus).with(true, true).withPluggedCpus(plugged));
        long xsdt = memory.read64(rsdp + 24);
        List<Long> addresses = new ArrayList<>(List.of(xsdt));
        int bytes = memory.read32(xsdt + 4);
        for (long at = xsdt + 36; at < xsdt + bytes; at += 8) {
            addresses.add(memory.read64(at));
        }
        addresses.add(memory.read64(addresses.get(1) + 140));
        Map<String, byte[]> tables = new LinkedHashMap<>();
        for (long address : addresses) {
            byte[] table = new byte[memory.read32(address + 4)];
            memory.read(address, table, 0, table.length);
            tables.put(new String(table, 0, 4, StandardCharsets.US_ASCII), table);
        }
        return tables;
    }

    private static int sum(byte[] bytes, int length) {
        int sum = 0;
        for (int i = 0; i < length; i++) {
            sum += bytes[i];
        }
        return sum & 0xff;
    }
}
