package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.VmExit;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.migration.MigrationStatus;
import io.queztl.api.migration.MigrationStatus.Phase;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.migration.TargetCheck;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Migrations between two Homes that are cancelled, or whose runners fail. */
@LongTest
class RunnerMigrationFaultsTest extends TwoHostsFixture {
    @Test
    void cancelOrKilledTarget_beforeTheVerdict_leavesTheSourceRunning() throws Exception {
        String id = runCounter();
        for (String step :
                List.of("source-connecting", "source-pre-copy", "source-paused", "source-ready")) {
            a.hold(step);
            ManualMigration migration = migration(a, b).start();
            a.reached(step);
            assertThat(a.endpoint.cancel(id, migration.id)).as(step).isTrue();
            a.release(step);
            assertThat(migration.await().phase()).as(step).isEqualTo(Phase.CANCELLED);
            assertThat(migration.conclude()).isSameAs(a);
            a.assertCounting("vm");
        }
        for (String step : List.of("target-offered", "target-restored", "target-go")) {
            b.hold(step);
            ManualMigration migration = migration(a, b).start();
            b.reached(step).destroyForcibly();
            b.release(step);
            Phase phase = migration.await().phase();
            assertThat(phase)
                    .as(step)
                    .isEqualTo(step.equals("target-go") ? Phase.UNDECIDED : Phase.FAILED);
            assertThat(a.node.get("vm").state())
                    .isEqualTo(phase == Phase.FAILED ? "running" : "paused");
            assertThat(migration.conclude()).isSameAs(a);
            a.assertCounting("vm");
        }
        migration(a, b).start().complete();
        b.assertCounting("vm");
    }

    @Test
    void hungTarget_isFencedBeforeItsVerdict_andWinsAfterIt() throws Exception {
        String id = runCounter();
        b.hold("target-go");
        ManualMigration fenced = migration(a, b).start();
        ProcessHandle hung = b.reached("target-go");
        assertThat(a.endpoint.cancel(id, fenced.id)).isFalse();
        assertThat(fenced.conclude()).isSameAs(a);
        hung.onExit().get();
        b.release("target-go");
        a.assertCounting("vm");

        b.hold("target-started");
        ManualMigration won = migration(a, b).start();
        b.reached("target-started");
        assertThat(won.conclude()).isSameAs(b);
        b.release("target-started");
        b.assertCounting("vm");
    }

    @Test
    void killedSource_cannotBeStartedUntilTheMigrationIsSettled() throws Exception {
        runCounter();
        a.hold("source-state-sent");
        ManualMigration migration = migration(a, b).start();
        a.reached("source-state-sent").destroyForcibly();
        a.release("source-state-sent");

        assertThat(migration.await().phase()).isEqualTo(Phase.UNDECIDED);
        a.cli.refused(12, "is migrating", "start", "vm");
        assertThat(migration.conclude()).isSameAs(a);
        a.node.start("vm", line -> {});

        a.hold("source-go-sent");
        migration = migration(a, b).start();
        ProcessHandle source = a.reached("source-go-sent");
        await("the arrival").until(() -> b.node.store().find("vm") != null);
        source.destroyForcibly();
        assertThat(migration.await().phase()).isEqualTo(Phase.UNDECIDED);
        assertThat(migration.conclude()).isSameAs(b);
        assertThat(b.exec("vm", "echo alive")).isEqualTo("alive\n");
    }

    @Test
    void stop_cancelsTheMigration() throws Exception {
        String id = runCounter();
        ManualMigration migration =
                new ManualMigration("vm", a, b, new MigrationOptions(false, false, 0, 100_000))
                        .start();

        a.cli.done("stop", "vm");

        assertThat(migration.await().phase()).isIn(Phase.CANCELLED, Phase.FAILED);
        assertThat(migration.conclude()).isSameAs(a);
        assertThat(a.events(id)).containsExactly("start", "end");
        a.node.start("vm", line -> {});
    }

    @Test
    void postCopy_completes_orEndsTheVmWithItsOwnOutcome() throws Exception {
        runCounter();
        new ManualMigration("vm", a, b, POST_COPY).start().complete();
        b.assertCounting("vm");

        b.hold("source-post-copy");
        ManualMigration migration = new ManualMigration("vm", b, a, POST_COPY).start();
        b.reached("source-post-copy").destroyForcibly();

        assertThat(migration.await().phase()).isEqualTo(Phase.UNDECIDED);
        assertThat(migration.conclude()).isSameAs(a);
        assertThat(a.node.await("vm")).isEqualTo(new VmExit(15, "post-copy failed", false));
        assertThat(a.node.store().get("vm").log())
                .content()
                .contains("its post-copy migration failed");
        a.node.start("vm", line -> {});
    }

    @Test
    void fullDiskAtTheTarget_isOneError_andTheSourceRunsOn() throws Exception {
        Prerequisites.require(
                "root".equals(System.getProperty("user.name")), "mounting needs root");
        Path disk = Files.write(folder.resolve("own.img"), new byte[8 << 20]);
        runCounter("--disk", disk + ",format=raw");
        a.exec("vm", "dd if=/dev/urandom of=/dev/vda bs=1M count=4 conv=fsync");
        Path small = Files.createDirectory(folder.resolve("small"));
        Tool.run("mount", "-t", "tmpfs", "-o", "size=1M", "tmpfs", small.toString());
        try {
            ManualMigration migration = migration(a, b);
            migration.send(migration.receive(Map.of(disk.toString(), small + "/own.img")));

            MigrationStatus status = migration.await();

            assertThat(status.phase()).isEqualTo(Phase.FAILED);
            assertThat(status.error())
                    .startsWith("cannot migrate VM 'vm'")
                    .contains("no space left")
                    .hasLineCount(1);
            await("the copy's deletion").until(() -> !Files.exists(small.resolve("own.img")));
            assertThat(migration.conclude()).isSameAs(a);
            a.assertCounting("vm");
        } finally {
            Tool.run("umount", "-l", small.toString());
        }
    }

    @Test
    void missingCpuFeatureOrMemory_failsTheCheck() throws Exception {
        RunnerDescription real = a.endpoint.describe(runCounter());
        TargetCheck needs = real.requirements();
        Map<String, TargetCheck> impossible =
                Map.of(
                        "no-such-feature",
                                new TargetCheck(
                                        needs.streamVersion(),
                                        needs.accelerator(),
                                        List.of("no-such-feature"),
                                        needs.tscHertz(),
                                        needs.memoryBytes(),
                                        false),
                        "does not fit",
                                new TargetCheck(
                                        needs.streamVersion(),
                                        needs.accelerator(),
                                        needs.cpuFeatures(),
                                        needs.tscHertz(),
                                        1L << 50,
                                        false),
                        "upgrade the target",
                                new TargetCheck(
                                        Integer.MAX_VALUE,
                                        needs.accelerator(),
                                        needs.cpuFeatures(),
                                        needs.tscHertz(),
                                        needs.memoryBytes(),
                                        false));
        List<String> none = List.of();
        impossible.forEach((message, check) -> {
            RunnerDescription description =
                    new RunnerDescription(
                            "vm", "", "", check, 1, 0, none, none, none, none, List.of(), null,
                            none);
            assertThatThrownBy(() -> b.endpoint.check(description, MigrationOptions.DEFAULT))
                    .hasMessageStartingWith("cannot migrate VM 'vm'")
                    .hasMessageContaining(message);
        });
    }
}
