package io.queztl.vmm.builder;

import io.queztl.devices.firmware.FwCfg;
import io.queztl.devices.firmware.Pflash;
import io.queztl.devices.firmware.ShadowRam;
import io.queztl.devices.firmware.SmiControl;
import io.queztl.devices.pci.PciHostBridge;
import io.queztl.machine.bus.BusDevice;
import io.queztl.machine.memory.Backing;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamRegion;
import io.queztl.vmm.acpi.AcpiLinker;
import io.queztl.vmm.acpi.AcpiMachine;
import io.queztl.vmm.acpi.PciWindows;
import io.queztl.vmm.acpi.Smbios;
import io.queztl.vmm.config.FirmwareConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.layout.Layout;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** What a machine has when firmware boots it: ROM, flash, and the device that tells it the rest. */
final class FirmwareDevices {
    private static final int MAX_BYTES = 16 << 20;
    private static final int MIN_ROM = 64 << 10;
    private static final int E820_ENTRY = 20;
    private static final int E820_RAM = 1;

    /** Room for the ACPI tables, whose size depends on what the firmware sets up. */
    private static final int TABLES_BYTES = 64 << 10;

    private static final int SCRIPT_BYTES = 4 << 10;
    private static final int RSDP_BYTES = 36;

    private final FirmwareConfig config;
    private final byte[] rom;
    private final byte @Nullable [] vgaBios;
    private final VariableStore variables;

    /**
     * Reads the files.
     *
     * @param detached whether the source of a migration still has the variables file open
     * @throws VmException if one cannot be read, or is not firmware
     */
    FirmwareDevices(FirmwareConfig config, boolean detached, Closer closer) {
        this.config = config;
        rom = FirmwareFile.read(config.rom(), MAX_BYTES);
        if (rom.length < MIN_ROM || rom.length % Pflash.BLOCK != 0) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "firmware %s has %d bytes: it must have 64 KiB or more, in units of 4 KiB."
                            .formatted(config.rom(), rom.length));
        }
        vgaBios = config.vgaBios() instanceof Path file ? FirmwareFile.read(file, MAX_BYTES) : null;
        variables = closer.add(VariableStore.open(config, MAX_BYTES - rom.length, detached));
    }

    /** Only UEFI has variables. */
    boolean isUefi() {
        return config.variables() != null;
    }

    boolean hasVgaBios() {
        return vgaBios != null;
    }

    /** Sets the watch that is notified when variables cannot be written. */
    void watch(DiskWatch disks) {
        variables.watch(disks);
    }

    /** Makes guest memory; what is new has the ROM in it. */
    GuestMemory memory(VmConfig machine, Backing backing) {
        long bytes = machine.memoryBytes();
        // Firmware may put devices where it does not know of spare RAM.
        long low =
                bytes > Layout.FIRMWARE_ECAM || machine.hasHotplug()
                        ? Layout.FIRMWARE_LOW_RAM
                        : Layout.FIRMWARE_ECAM;
        GuestMemory memory = new GuestMemory(bytes, low, rom.length, backing);
        if (backing instanceof Backing.Fresh) {
            memory.rom().copyFrom(MemorySegment.ofArray(rom));
        }
        return memory;
    }

    /** Makes the host bridge that the firmware expects. */
    PciHostBridge bridge(Board board, BusDevice reset) {
        ShadowRam shadow = new ShadowRam(board.memory);
        return new PciHostBridge(board.mmio, board.ports, reset, shadow, Layout.PM_PORT);
    }

    /** Adds flash and what tells the firmware of the machine. */
    void add(
            Board board,
            PciHostBridge bridge,
            AcpiMachine machine,
            List<String> bootOrder,
            boolean vga) {
        GuestMemory memory = board.memory;
        board.variables = variables;
        byte[] content = variables.content();
        if (content.length != 0) {
            Pflash flash = board.parts.add("flash", new Pflash(content, variables));
            board.closer.add((AutoCloseable) flash::flush);
            board.mmio.add(Layout.ROM_END - rom.length - content.length, content.length, flash);
        }
        board.ports.add(Layout.PM_PORT + SmiControl.OFFSET, SmiControl.PORTS, new SmiControl());
        FwCfg cfg = board.parts.add("fw-cfg", new FwCfg(memory));
        cfg.item(FwCfg.RAM_SIZE, () -> little(8).putLong(memory.bootBytes()).array());
        cfg.item16(FwCfg.NO_GRAPHIC, 1);
        cfg.item(FwCfg.CPUS, () -> little(2).putShort((short) board.pluggedCpus()).array());
        cfg.item16(FwCfg.MAX_CPUS, board.config.cpus());
        cfg.item16(FwCfg.BOOT_MENU, 0);
        cfg.file("etc/e820", E820_ENTRY * memory.regions().size(), () -> e820(memory));
        if (board.config.hasHotplug()) {
            // Firmware puts 64-bit BARs above this address.
            long end = Math.max(memory.address(memory.ramBytes()), Layout.HIGH_RAM_START);
            cfg.file("etc/reserved-memory-end", little(8).putLong(end).array());
        }
        cfg.file("etc/sercon-port", little(2).putShort((short) serialPort()).array());
        if (!bootOrder.isEmpty()) {
            String list = String.join("\n", bootOrder) + "\0";
            cfg.file("bootorder", list.getBytes(StandardCharsets.US_ASCII));
        }
        if (board.identity.uuid() instanceof UUID uuid) {
            byte[] structures = Smbios.structures(uuid);
            cfg.file("etc/smbios/smbios-anchor", Smbios.entry(structures));
            cfg.file("etc/smbios/smbios-tables", structures);
        }
        if (vga && vgaBios != null) {
            cfg.file("vgaroms/vgabios.bin", vgaBios);
        }
        if (board.hasFrameBuffer && board.peripherals.display() instanceof Display display) {
            display.addFrameBuffer(board).addTo(cfg);
        }
        Supplier<AcpiLinker> tables =
                () -> AcpiLinker.of(board.current(machine).withPci(pci(board, bridge)));
        cfg.file(AcpiLinker.TABLES_FILE, TABLES_BYTES, () -> tables.get().tables());
        cfg.file(AcpiLinker.RSDP_FILE, RSDP_BYTES, () -> tables.get().rsdp());
        cfg.file(AcpiLinker.SCRIPT_FILE, SCRIPT_BYTES, () -> tables.get().script());
        board.ports.add(Layout.FW_CFG_PORT, FwCfg.PORTS, cfg);
    }

    /** Whether the firmware's debug port is there. */
    boolean debug() {
        return config.debug();
    }

    private static int serialPort() {
        return Layout.serialPorts()[0];
    }

    private static PciWindows pci(Board board, PciHostBridge bridge) {
        GuestMemory memory = board.memory;
        RamRegion last = memory.regions().getLast();
        return PciWindows.around(
                bridge.ecamBase(),
                bridge.ecamBytes(),
                memory.regions().getFirst().bytes(),
                last.guestPhysical() + last.bytes(),
                board.physicalBits);
    }

    private static byte[] e820(GuestMemory memory) {
        ByteBuffer map = little(E820_ENTRY * memory.regions().size());
        for (RamRegion r : memory.regions()) {
            long bytes = Math.min(r.bytes(), memory.bootBytes() - r.ramOffset());
            if (bytes > 0) {
                map.putLong(r.guestPhysical()).putLong(bytes).putInt(E820_RAM);
            }
        }
        return map.array();
    }

    private static ByteBuffer little(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
