package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.TinyKernel;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.MigratableImage;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Machines for migration tests, with a guest that increments a counter in each of 256 pages, pass
 * after pass, and crashes if a page does not hold the number of the pass.
 */
@Timeout(300)
abstract class CountingGuestFixture {
    static final long MEMORY = 16 << 20;

    /** Where the guest stores the number of its passes. */
    static final long PASSES = 0x18_0000;

    /** Memory that the guest does not use. */
    static final long UNUSED = 0x80_0000;

    private static final String CODE =
            "31db" // xor ebx, ebx
                    + "bf00002000" // pass: mov edi, 0x200000
                    + "391f7519" // page: cmp [edi], ebx; jne crash
                    + "ff0781c700100000" // inc dword [edi]; add edi, 0x1000
                    + "81ff0000300072ec" // cmp edi, 0x300000; jb page
                    + "43891d00001800ebde" // inc ebx; mov [PASSES], ebx; jmp pass
                    + "0f0b"; // crash: ud2

    @TempDir Path folder = Path.of("");

    private final List<VirtualMachine> machines = new ArrayList<>();
    private final List<InProcessMigration> migrations = new ArrayList<>();

    @AfterEach
    void closeMachines() {
        migrations.stream()
                .map(each -> each.started)
                .filter(Objects::nonNull)
                .forEach(VirtualMachine::close);
        machines.forEach(VirtualMachine::close);
    }

    VmConfig config(DeviceConfig... devices) throws IOException {
        Path kernel = TinyKernel.write(folder.resolve("counting"), HexFormat.of().parseHex(CODE));
        return VmConfig.of(kernel).withMemory(MEMORY).withDevices(List.of(devices));
    }

    static MachineBuilder builder(VmConfig config) {
        return new MachineBuilder(config, new SoftwareAccelerator());
    }

    /** Builds a machine that is closed after the test. */
    VirtualMachine build(MachineBuilder builder) {
        machines.add(builder.build());
        return machines.getLast();
    }

    VirtualMachine start(VmConfig config) throws InterruptedException {
        VirtualMachine machine = build(builder(config));
        machine.start();
        assertRuns(machine);
        return machine;
    }

    InProcessMigration migration(VirtualMachine source, InProcessMigration.Target target)
            throws IOException {
        migrations.add(new InProcessMigration(source, target));
        return migrations.getLast();
    }

    /** A migration to a machine with the source's configuration. */
    InProcessMigration migration(VirtualMachine source) throws IOException {
        return migration(source, offer -> builder(source.migration().config()));
    }

    static int passes(VirtualMachine machine) {
        return machine.migration().memory().read32(PASSES);
    }

    /** Waits until the guest has checked all of its pages once more. */
    static void assertRuns(VirtualMachine machine) throws InterruptedException {
        int before = passes(machine);
        await("two passes")
                .pollInterval(Duration.ofMillis(1))
                .until(() ->
                        Integer.compareUnsigned(passes(machine) - before, 2) >= 0
                                || machine.ended());
        assertThat(machine.ended() ? machine.awaitExit() : null).isNull();
    }

    static void assertPaused(VirtualMachine machine) throws InterruptedException {
        int before = passes(machine);
        Thread.sleep(30);
        assertThat(passes(machine)).isEqualTo(before);
        assertThat(machine.ended()).isFalse();
    }

    /** Creates an empty image, whose format is the end of its name. */
    DiskConfig disk(String name, long size) throws IOException {
        ImageFormat format = name.endsWith(".raw") ? ImageFormat.RAW : ImageFormat.QCOW2;
        Images.create(folder.resolve(name), format, size, MigratableImage.UNIT, 3);
        return DiskConfig.parse(folder.resolve(name).toString());
    }

    DiskConfig overlay(String name, DiskConfig base) throws IOException {
        Images.createOverlay(folder.resolve(name), Path.of(base.location()), base.format());
        return base.overlaid(folder.resolve(name).toString());
    }

    static DiskImage open(DiskConfig disk) throws IOException {
        return Images.open(disk.location(), disk.format(), new ImageOptions(false, true));
    }

    /** Writes seeded random bytes. */
    static void write(DiskImage image, long offset, int length) {
        byte[] bytes = new byte[length];
        new Random(offset + length).nextBytes(bytes);
        try {
            image.write(offset, MemorySegment.ofArray(bytes));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
