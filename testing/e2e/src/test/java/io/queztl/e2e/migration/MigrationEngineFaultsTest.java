package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.images.disk.DiskImage;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.migration.CpuRequirements;
import io.queztl.vmm.migration.ExtensionOutput;
import io.queztl.vmm.migration.ExtensionPhase;
import io.queztl.vmm.migration.MigrationException.Failure;
import io.queztl.vmm.migration.MigrationStep;
import io.queztl.vmm.migration.SourceExtension;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A migration fails, loses its connection or is cancelled at each step: one copy runs afterwards.
 */
class MigrationEngineFaultsTest extends CountingGuestFixture {
    private static final int DISK = 1 << 20;

    private @Nullable VirtualMachine source;
    private long checksum;

    /** A migration on the same host, so that the lock of the disk must change sides too. */
    private InProcessMigration withDisk() throws Exception {
        VirtualMachine source = start(config(disk("disk.qcow2", DISK)));
        this.source = source;
        write(source.migration().disks().getFirst(), 4096, 100_000);
        checksum = InProcessMigration.checksum(source.migration().disks().getFirst());
        return migration(source).sameHost();
    }

    /** Decides an open result as a daemon would, and checks the copy that remains. */
    private void assertOneCopyRuns(InProcessMigration migration) throws Exception {
        VirtualMachine from = Objects.requireNonNull(source);
        VirtualMachine target = migration.started;
        if (migration.sourceFailure != null
                && migration.sourceFailure.failure() == Failure.UNDECIDED) {
            from.trim();
            from.resume();
            assertPaused(from);
            assertThatThrownBy(() -> from.save(folder.resolve("saved")))
                    .hasMessageContaining("being migrated");
            if (target == null) {
                migration.sender.resume();
            } else {
                migration.sender.abandon();
            }
        }
        VirtualMachine remaining = target == null ? from : target;
        if (target != null) {
            assertThat(from.awaitExit()).isInstanceOf(Outcome.Migrated.class);
            assertThat(migration.hooks).containsExactly("left", "here");
        } else {
            assertThat(migration.hooks.contains("not left"))
                    .isEqualTo(migration.hooks.contains("left"));
            assertThat(migration.hooks.contains("not here"))
                    .isEqualTo(migration.hooks.contains("here"));
        }
        assertRuns(remaining);
        VirtualMachine next = migration(remaining).sameHost().complete();
        assertRuns(next);
        assertThat(InProcessMigration.checksum(next.migration().disks().getFirst()))
                .isEqualTo(checksum);
    }

    private static void injectFault() {
        throw new IllegalStateException("injected fault");
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.MATCH_NONE, names = ".*POST_COPY")
    void errorAtStep_leavesOneCopy(MigrationStep step) throws Exception {
        InProcessMigration migration =
                withDisk().at(step, MigrationEngineFaultsTest::injectFault).attempt();

        switch (step) {
            case SOURCE_RAN -> assertThat(migration.sourceFailure).isNull();
            case SOURCE_GO_SENT, TARGET_STARTED ->
                    assertThat(migration.sourceFailure().failure()).isEqualTo(Failure.UNDECIDED);
            default -> {
                assertThat(migration.sourceFailure().failure()).isEqualTo(Failure.FAILED);
                assertThat(migration.sourceFailure()).hasMessageContaining("injected fault");
                assertThat(migration.started).isNull();
            }
        }
        assertOneCopyRuns(migration);
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.MATCH_NONE, names = ".*POST_COPY")
    void connectionLostAtStep_leavesOneCopy(MigrationStep step) throws Exception {
        InProcessMigration migration = withDisk();

        assertOneCopyRuns(migration.at(step, migration::disconnect).attempt());
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.MATCH_NONE, names = ".*POST_COPY")
    void cancelAtStep_succeedsUntilTheHandOver(MigrationStep step) throws Exception {
        InProcessMigration migration = withDisk();
        AtomicBoolean cancelled = new AtomicBoolean();

        migration.at(step, () -> cancelled.set(migration.sender.cancel())).attempt();

        if (step != MigrationStep.TARGET_READY_SENT) { // which races with the hand-over
            MigrationStep last =
                    step.name().startsWith("SOURCE")
                            ? MigrationStep.SOURCE_READY
                            : MigrationStep.TARGET_RESTORED;
            assertThat(cancelled.get()).isEqualTo(step.compareTo(last) <= 0);
        }
        assertThat(migration.started == null).isEqualTo(cancelled.get());
        if (cancelled.get()) {
            assertThat(migration.sourceFailure().failure()).isEqualTo(Failure.CANCELLED);
            assertThat(migration.targetFailure).hasMessageContaining("cancelled");
        }
        assertOneCopyRuns(migration);
    }

    @Test
    void silentTarget_inTheDowntime_letsTheSourceResume() throws Exception {
        InProcessMigration migration = withDisk();
        CompletableFuture<Boolean> resumed = new CompletableFuture<>();
        migration.sender.settings(InProcessMigration.PATIENT.withSilence(Duration.ofSeconds(1)));
        migration.sender.extension(
                new SourceExtension() {
                    @Override
                    public String name() {
                        return "echo";
                    }

                    @Override
                    public void send(ExtensionPhase phase, ExtensionOutput out) {}

                    @Override
                    public void resumed() {
                        resumed.complete(true);
                    }
                });
        migration.receiver.extension(new EchoExtension.Target(new ArrayList<>()));

        migration.at(MigrationStep.TARGET_RESTORED, resumed::join).attempt();

        assertThat(migration.sourceFailure())
                .hasMessageContaining("the target")
                .hasMessageContaining("1 s");
        assertOneCopyRuns(migration);
    }

    @Test
    void postCopy_losesItsConnection_endsBothSidesWithItsOwnOutcome() throws Exception {
        VirtualMachine from = start(config());
        InProcessMigration migration = migration(from).postCopy();
        // The guest never asks for this page, so it is missing when the connection breaks.
        migration.sender.onStep(step -> {
            if (step == MigrationStep.SOURCE_CONVERGED) {
                from.migration().memory().write8(UNUSED, 1);
            } else if (step == MigrationStep.SOURCE_POST_COPY) {
                migration.disconnect();
            }
        });

        migration.attempt();

        assertThat(migration.sourceFailure().failure()).isEqualTo(Failure.LOST);
        assertThat(migration.targetFailure).hasMessage("the connection to the source was lost");
        assertThat(from.awaitExit()).isInstanceOf(Outcome.MigrationFailed.class);
        assertThat(Objects.requireNonNull(migration.started).awaitExit())
                .isInstanceOf(Outcome.MigrationFailed.class);
    }

    @Test
    void postCopy_beforeThePush_fetchesPagesOnDemand() throws Exception {
        VirtualMachine from = start(config());
        InProcessMigration migration = migration(from).postCopy();
        AtomicInteger fetched = new AtomicInteger();
        migration.sender.onStep(step -> {
            if (step == MigrationStep.SOURCE_CONVERGED) {
                from.migration().memory().write8(UNUSED, 77);
            } else if (step == MigrationStep.SOURCE_POST_COPY) {
                VirtualMachine target;
                while ((target = migration.started) == null
                        || passes(target) - passes(from) < 2 && !target.ended()) {
                    LockSupport.parkNanos(1_000_000);
                }
                fetched.set(target.migration().memory().read8(UNUSED));
            }
        });

        assertRuns(migration.complete());
        assertThat(fetched).hasValue(77);
    }

    @Test
    void sourceStopped_failsTheMigration() throws Exception {
        VirtualMachine from = start(config());

        InProcessMigration migration =
                migration(from).at(MigrationStep.SOURCE_READY, from::stop).attempt();

        assertThat(migration.targetFailure).hasMessageContaining("the VM has ended at the source");
        assertThat(from.awaitExit()).isInstanceOf(Outcome.Stopped.class);
    }

    @Test
    void postCopy_withoutItsSource_endsAVcpuThatWaitsForAPage() throws Exception {
        VirtualMachine from = start(config());
        InProcessMigration migration = migration(from).postCopy();

        migration.at(MigrationStep.TARGET_HERE, migration::disconnect);
        migration.sender.onStep(step -> {
            if (step == MigrationStep.SOURCE_CONVERGED) {
                from.migration().memory().written(0x20_0000, 1 << 20);
            }
        });

        migration.attempt();

        assertThat(migration.sourceFailure().failure()).isEqualTo(Failure.UNDECIDED);
        VirtualMachine target = Objects.requireNonNull(migration.started);
        assertThat(target.awaitExit()).isInstanceOf(Outcome.MigrationFailed.class);
        assertThat(target.vcpus().getFirst().join(60_000)).isTrue();
        migration.sender.abandon();
        assertThat(from.awaitExit()).isInstanceOf(Outcome.MigrationFailed.class);
    }

    private void assertRefused(VirtualMachine from, InProcessMigration migration, String message)
            throws Exception {
        assertThat(migration.attempt().sourceFailure()).hasMessageContaining(message);
        assertThat(migration.sourceFailure().failure()).isEqualTo(Failure.FAILED);
        assertThat(migration.hooks).isEmpty();
        assertRuns(from);
    }

    @Test
    void targetThatDoesNotFit_isRefusedWithItsReason() throws Exception {
        DiskConfig disk = disk("disk.raw", DISK);
        VirtualMachine from = start(config(disk));
        VmConfig fitting = config(disk("empty.raw", DISK));
        DiskConfig used = disk("used.raw", DISK);
        try (DiskImage image = open(used)) {
            write(image, 70_000, 1);
        }
        Map<String, VmConfig> targets =
                Map.of(
                        "the target reports: the memory size is", fitting.withMemory(2 * MEMORY),
                        "the number of vCPUs", fitting.withCpus(2),
                        "the source lacks the device 'balloon",
                                config(disk("b.raw", DISK), new BalloonConfig(0)),
                        "is not empty", config(used),
                        "bytes at the source", config(disk("large.raw", 2 * DISK)),
                        "is in use", config(disk));

        for (Map.Entry<String, VmConfig> target : targets.entrySet()) {
            assertRefused(
                    from, migration(from, offer -> builder(target.getValue())), target.getKey());
        }
        InProcessMigration extended = migration(from, offer -> builder(fitting));
        extended.sender.extension(new EchoExtension.Source(new ArrayList<>()));
        assertRefused(from, extended, "the target lacks the extension 'echo'");
    }

    @Test
    void deletedDisk_isNotHandedOver() throws Exception {
        InProcessMigration migration = withDisk();
        Files.delete(folder.resolve("disk.qcow2"));

        assertRefused(Objects.requireNonNull(source), migration, "was deleted or replaced");
    }

    /** The software CPU without the features of x86-64-v3. */
    private record OlderCpu(Accelerator real, boolean anyTsc) implements Accelerator {
        @Override
        public String name() {
            return "older";
        }

        @Override
        public List<CpuModel> cpuModels() {
            return List.of(real.cpuModel("x86-64-v2"));
        }

        @Override
        public boolean supportsTscHertz(long hertz) {
            return anyTsc;
        }

        @Override
        public VmCpus create(VmParameters parameters) {
            return real.create(parameters);
        }
    }

    @Test
    void missingCpuFeatureOrTscRate_isOneClearError() throws Exception {
        VirtualMachine from = start(config());
        VmConfig older = config().withCpuModel("x86-64-v2");
        Accelerator software = new SoftwareAccelerator();
        CpuRequirements modest = CpuRequirements.of(start(older));

        assertRefused(
                from,
                migration(from, offer -> new MachineBuilder(older, new OlderCpu(software, true))),
                "avx2");
        modest.check(new OlderCpu(software, true));
        assertThatThrownBy(() -> modest.check(new OlderCpu(software, false)))
                .hasMessageContaining("the guest's TSC runs at");
    }
}
