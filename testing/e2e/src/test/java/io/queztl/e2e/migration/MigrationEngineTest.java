package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.NbdExport;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.MigratableImage;
import io.queztl.linux.HostFile;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.FirmwareConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.migration.DiskTransfer;
import io.queztl.vmm.migration.MigrationException;
import io.queztl.vmm.migration.MigrationProgress;
import io.queztl.vmm.migration.MigrationSettings;
import io.queztl.vmm.migration.MigrationStep;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

/** What a migration carries, between two machines of this JVM whose checksums are compared. */
class MigrationEngineTest extends CountingGuestFixture {
    private static final int MIB = 1 << 20;
    private static final int UNIT = MigratableImage.UNIT;

    @Test
    void busyGuest_migratesRepeatedly_andLosesNoWrite() throws Exception {
        VirtualMachine machine = start(config().withCpus(2));
        for (int i = 0; i < 6; i++) {
            InProcessMigration migration =
                    i % 2 == 0 ? migration(machine) : migration(machine).postCopy();
            machine = migration.complete();
            assertThat(migration.hooks).containsExactly("left", "here");
            assertThat(migration.result().postCopy()).isEqualTo(i % 2 != 0);
            assertRuns(machine);
        }
    }

    @Test
    void largeGuest_sendsOnlyItsData_andDiscardedPagesBecomeHoles() throws Exception {
        long high = (1L << 32) + 0x5000;
        VirtualMachine source = start(config().withMemory(4L << 30));
        GuestMemory memory = source.migration().memory();
        memory.fill(UNUSED, MIB, (byte) 7);
        memory.fill(UNUSED + MIB, 4 * MIB, (byte) 0);
        InProcessMigration migration =
                migration(source)
                        .at(
                                MigrationStep.SOURCE_CONVERGED,
                                () -> {
                                    memory.discard(UNUSED, 64 * MIB);
                                    memory.write64(high, 42);
                                });

        VirtualMachine target = migration.complete();

        assertThat(target.migration().memory().read64(high)).isEqualTo(42);
        try (HostFile file = target.migration().ram().open()) {
            assertThat(file.nextData(UNUSED)).isGreaterThan(UNUSED + 64 * MIB);
        }
        assertThat(migration.result().sentBytes())
                .isLessThan((migration.result().rounds() + 3L) * MIB);
    }

    @Test
    void restoredGuest_migrates() throws Exception {
        VmConfig config = config();
        start(config).save(folder.resolve("saved"));
        VirtualMachine restored =
                build(builder(config).from(SavedMachine.in(folder.resolve("saved"))));
        restored.start();

        assertRuns(migration(restored).complete());
    }

    @Test
    void pausedGuest_staysPaused_andKeepsItsGenerationId() throws Exception {
        VirtualMachine source = start(config());
        long id = source.migration().generation().read(0, Long.BYTES);
        source.pause();

        VirtualMachine target = migration(source).complete();

        assertThat(target.paused()).isTrue();
        assertPaused(target);
        assertThat(target.migration().generation().read(0, Long.BYTES)).isEqualTo(id);
        target.resume();
        assertRuns(target);
    }

    @Test
    void guestThatRestarts_isResetDuringAndAfterTheMigration() throws Exception {
        VirtualMachine source = build(builder(config()));
        assertThat(source.restarts()).isTrue();
        source.start();

        VirtualMachine target =
                migration(source).at(MigrationStep.SOURCE_PRE_COPY, () -> reset(source)).complete();

        assertThat(target.restarts()).isTrue();
        reset(target);
        target.pause();
        target.resume();
        assertRuns(target);
    }

    /** Makes the guest crash, and waits until the reset has cleared its memory. */
    private static void reset(VirtualMachine machine) {
        GuestMemory memory = machine.migration().memory();
        memory.write8(UNUSED, 1);
        while (memory.read8(UNUSED) != 0 && !machine.ended()) {
            memory.write32(0x20_0000, -1);
            LockSupport.parkNanos(20_000_000);
        }
    }

    @Test
    void disks_arriveWithWritesAndDiscardsOfEachPhase() throws Exception {
        DiskConfig base = disk("base.raw", 8 * MIB);
        try (DiskImage image = open(base)) {
            write(image, 0, 8 * MIB);
        }
        DiskConfig middle = overlay("middle.qcow2", base);
        try (DiskImage image = open(middle)) {
            write(image, 3 * MIB, 100);
        }
        long odd = 4 * MIB + 512;
        VirtualMachine source =
                start(
                        config(
                                disk("a.raw", odd),
                                overlay("b.qcow2", middle),
                                overlay("c.qcow2", middle)));
        source.resizeDisk(1, 9 * MIB);
        List<MigratableImage> disks = source.migration().disks();
        disks.forEach(image -> write(image, 1000, 3 * UNIT));
        VmConfig target =
                config(
                        disk("a2.qcow2", odd),
                        overlay("b2.qcow2", base),
                        overlay("c2.qcow2", middle));
        InProcessMigration migration = migration(source, offer -> builder(target));
        migration.sender.disks(
                List.of(DiskTransfer.WHOLE, DiskTransfer.OVER_BASE, DiskTransfer.OVER_BACKING));
        migration.sender.onStep(step -> {
            if (step == MigrationStep.SOURCE_PRE_COPY || step == MigrationStep.SOURCE_CONVERGED) {
                disks.forEach(image -> change(image, step.ordinal()));
            }
        });

        migration.complete();

        assertThat(migration.result().diskBytes()).isBetween(12L * UNIT, 2L * MIB);
    }

    private static void change(DiskImage image, int n) {
        write(image, image.size() - 100 * n, 100);
        try {
            image.discard((long) n * UNIT, UNIT);
            image.writeZeroes((long) n * MIB + 512, 2 * UNIT, true);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void sameHost_handsTheDiskOver_andTheTargetCanSaveIt() throws Exception {
        VirtualMachine source = start(config(overlay("top.qcow2", disk("base.raw", 4 * MIB))));
        DiskImage disk = source.migration().disks().getFirst();
        write(disk, 5000, 3 * UNIT);
        long checksum = InProcessMigration.checksum(disk);
        InProcessMigration migration = migration(source).sameHost();

        VirtualMachine target = migration.complete();

        assertThat(migration.result().diskBytes()).isZero();
        assertThat(InProcessMigration.checksum(target.migration().disks().getFirst()))
                .isEqualTo(checksum);
        target.copyDisk(0, folder.resolve("copy.qcow2"));
        try (DiskImage copy = open(DiskConfig.parse(folder.resolve("copy.qcow2") + ",backing"))) {
            assertThat(InProcessMigration.checksum(copy)).isEqualTo(checksum);
        }
    }

    @Test
    void nbdExportAndReadOnlyDisk_areNotCopied() throws Exception {
        DiskConfig readOnly = DiskConfig.parse(disk("data.raw", MIB).location() + ",ro");
        try (NbdExport export =
                new NbdExport(Path.of(disk("export.raw", MIB).location()), ImageFormat.RAW)) {
            VirtualMachine source = start(config(DiskConfig.parse(export.uri()), readOnly));
            write(source.migration().disks().getFirst(), 512, UNIT);
            long checksum = InProcessMigration.checksum(source.migration().disks().getFirst());
            InProcessMigration migration = migration(source).withoutComparison();

            try (VirtualMachine target = migration.complete()) {
                assertThat(migration.result().diskBytes()).isZero();
                assertThat(InProcessMigration.checksum(target.migration().disks().getFirst()))
                        .isEqualTo(checksum);
            }
        }
    }

    @Test
    void firmware_keepsItsRomAndVariables() throws Exception {
        byte[] rom = new byte[64 << 10];
        Arrays.fill(rom, 60 << 10, rom.length, (byte) 0xf4); // hlt
        Path template = Files.write(folder.resolve("template"), new byte[8192]);
        byte[] variables = new byte[8192];
        new Random(1).nextBytes(variables);
        Path kept = Files.write(folder.resolve("kept"), variables);
        Path first = Files.write(folder.resolve("rom"), rom);
        Arrays.fill(rom, (byte) 0x90);
        Path otherBuild = Files.write(folder.resolve("rom2"), rom);
        VirtualMachine source =
                build(
                        builder(
                                VmConfig.of(new FirmwareConfig(first, template, kept, false))
                                        .withMemory(MEMORY)));
        source.start();
        VmConfig there =
                VmConfig.of(
                                new FirmwareConfig(
                                        otherBuild, template, folder.resolve("kept2"), false))
                        .withMemory(MEMORY);

        VirtualMachine target = migration(source, offer -> builder(there)).complete();
        migration(target).sameHost().complete();

        assertThat(folder.resolve("kept2")).hasBinaryContent(variables);
    }

    @Test
    void extension_travelsInEachPhase_andReceivesReplies() throws Exception {
        List<String> events = new CopyOnWriteArrayList<>();
        InProcessMigration migration = migration(start(config()));
        migration.sender.extension(new EchoExtension.Source(events));
        migration.receiver.extension(new EchoExtension.Target(events));

        migration.complete();

        assertThat(events)
                .containsSubsequence(
                        "received SETUP",
                        "reply SETUP",
                        "received ROUND",
                        "reply ROUND",
                        "received DOWNTIME",
                        "reply DOWNTIME",
                        "received GO",
                        "started",
                        "migrated")
                .doesNotContain("resumed", "aborted");
    }

    @Test
    void guestThatOutrunsTheLink_isThrottled_untilTheTimeLimit() throws Exception {
        VirtualMachine source = start(config());
        List<MigrationProgress> reports = new CopyOnWriteArrayList<>();
        MigrationSettings slow =
                InProcessMigration.PATIENT
                        .withBandwidth(8 * MIB)
                        .withDowntime(Duration.ofMillis(1));
        InProcessMigration throttled = migration(source);
        throttled
                .sender
                .settings(slow)
                .onProgress(report -> {
                    reports.add(report);
                    if (report.throttlePercent() > 50) {
                        assertThat(throttled.sender.cancel()).isTrue();
                    }
                });
        InProcessMigration limited = migration(source);
        limited.sender.settings(slow.withBandwidth(1000).withTimeLimit(Duration.ofMillis(200)));

        assertThat(throttled.attempt().sourceFailure().failure())
                .isEqualTo(MigrationException.Failure.CANCELLED);
        assertThat(limited.attempt().sourceFailure())
                .hasMessageContaining("did not converge within 200 ms");

        assertThat(reports).extracting(MigrationProgress::sentBytes).isSorted();
        assertThat(reports.getLast().bytesPerSecond()).isBetween(1L, 16L * MIB);
        assertRuns(migration(source).complete());
    }
}
