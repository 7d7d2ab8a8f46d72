package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.StopOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmExit;
import io.queztl.api.VmInfo;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.e2e.support.Queztl;
import io.queztl.node.Supervisor;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.OutputReader;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import io.queztl.testkit.LongTest;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/** A running VM migrates between two Homes; no daemon and no cluster take part. */
class RunnerMigrationTest extends TwoHostsFixture {
    @Test
    @LongTest
    void imageGuest_continuesItsRunAtTheTarget_andRefusesChangesMeanwhile() throws Exception {
        a.cli.done(
                "run",
                "-d",
                "--name",
                "vm",
                "-m",
                "128M",
                "--health-cmd",
                "true",
                "--health-interval",
                "1s",
                image(),
                "sh",
                "-c",
                COUNT);
        a.exec("vm", "echo kept >/file");
        a.node.call("vm", new Operation.Limit("net=7M"));
        await("health").until(() -> "healthy".equals(a.node.get("vm").health()));
        VmInfo before = a.node.get("vm");
        Operation.LimitState limits = a.node.call("vm", new Operation.Limit(null));
        FutureTask<VmExit> waiting = new FutureTask<>(() -> a.node.await("vm"));
        Thread.startVirtualThread(waiting);

        ManualMigration migration = migration(a, b);
        int port = migration.receive(Map.of());
        assertThat(b.node.list(true)).isEmpty();
        connectAsStranger(port);
        a.hold("source-pre-copy");
        migration.send(port);
        a.reached("source-pre-copy");
        assertChangesAreRefused(before.key());
        a.release("source-pre-copy");
        migration.complete();

        VmInfo after = b.node.get("vm");
        assertThat(after.id()).isEqualTo(before.id());
        assertThat(after.started()).isEqualTo(before.started());
        assertThat(after.health()).isEqualTo("healthy");
        assertThat(after.uptimeSeconds()).isGreaterThanOrEqualTo(before.uptimeSeconds());
        assertThat(b.node.call("vm", new Operation.Limit(null))).isEqualTo(limits);
        b.assertCounting("vm");
        assertThat(a.node.list(true)).isEmpty();
        assertThatThrownBy(waiting::get).hasMessageContaining("has migrated to another node");
        assertThat(a.events(before.key())).containsExactly("start", "healthy");
        assertThat(b.events(before.key())).containsExactly("migrate");

        b.exec("vm", "busybox sync");
        b.node.stop("vm", StopOptions.FORCE);
        assertThat(b.node.store().get("vm").run()).extracting(VmRun::number).isEqualTo(1L);
        b.node.start("vm", line -> {});
        assertThat(b.exec("vm", "cat /file")).isEqualTo("kept\n");
    }

    private static void connectAsStranger(int port) throws IOException {
        InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
        MutualTls tls = new MutualTls(Identity.generate(), any -> true);
        assertThatThrownBy(
                        () -> {
                            try (TlsConnection connection =
                                    tls.connect(address, Duration.ofMinutes(1))) {
                                connection.out().write(0);
                                new DataInputStream(connection.in()).readByte();
                            }
                        })
                .isInstanceOf(IOException.class);
    }

    private void assertChangesAreRefused(String id) {
        List<Operation<?>> changes =
                List.of(
                        new Operation.Limit("net=1M"),
                        new Operation.Snapshot(null, false),
                        new Operation.Size(2L, null),
                        new Operation.Rename("other"),
                        new Operation.MigrationDescribe());
        for (Operation<?> change : changes) {
            assertThatThrownBy(() -> a.node.call("vm", change))
                    .hasMessageContaining("is migrating");
        }
        assertThatThrownBy(() -> a.node.remove("vm", false)).isInstanceOf(CommandException.class);
        assertThatThrownBy(() -> a.node.store().remove(a.node.store().get(id)))
                .hasMessageContaining("is migrating");
        assertThat(a.node.get("vm").state()).isEqualTo("running");
    }

    @Test
    @LongTest
    void fork_andUsersDisks_arriveWithTheirContent() throws Exception {
        Path own = Files.write(folder.resolve("own.img"), new byte[1 << 20]);
        Path unchanged = Files.write(folder.resolve("unchanged.img"), new byte[1 << 20]);
        runCounter("--disk", own + ",format=raw", "--disk", unchanged + ",format=raw,snapshot");
        String write = "echo %s | dd of=/dev/vd%s conv=fsync 2>/dev/null";
        String read =
                "for d in a b; do dd if=/dev/vd$d iflag=direct count=1 2>/dev/null | head -n1; done";
        a.exec("vm", write.formatted("one", "a") + ";" + write.formatted("two", "b"));
        String fork = a.cli.done("fork", "vm").strip();

        ManualMigration migration = migration(a, b);
        assertThat(migration.description().disks()).containsExactly(own.toString());
        assertThat(migration.description().files()).containsExactly(unchanged.toString());
        migration.send(
                migration.receive(Map.of(own.toString(), folder.resolve("new.img").toString())));
        migration.complete();
        assertThat(b.exec("vm", read)).isEqualTo("one\ntwo\n");
        b.cli.done("migrate", "vm");
        assertThat(b.exec("vm", read)).isEqualTo("one\ntwo\n");
        assertThat(folder.resolve("new.img")).content().startsWith("one\n");
        assertThat(unchanged).hasBinaryContent(new byte[1 << 20]);

        a.exec(fork, write.formatted("three", "b"));
        new ManualMigration(fork, a, b, MigrationOptions.DEFAULT).start().complete();
        new ManualMigration(fork, b, a, MigrationOptions.DEFAULT).start().complete();
        assertThat(a.exec(fork, read)).isEqualTo("one\nthree\n");
        a.cli.done("snapshot", fork);
        a.node.stop(fork, StopOptions.FORCE);
        a.node.start(fork, line -> {});
        assertThat(a.exec(fork, read)).isEqualTo("one\nthree\n");
    }

    @Test
    @LongTest
    void containersOutput_hasEveryLineOnce() throws Exception {
        Guest.Image guest =
                Guest.Image.of(
                        image(),
                        List.of("sh", "-c", COUNT),
                        ImageOverrides.NONE,
                        new Guest.Linux(null, false, false, false));
        a.node.run(
                VmDefinition.of(VmSpec.of(guest, 1, 128 << 20, false, false).named("vm")),
                OutputLog::begin,
                line -> {});

        migration(a, b).start().complete();
        b.node.migrations().migrate("vm", null, MigrationOptions.DEFAULT, progress -> {});
        Instant arrived = Instant.now();

        b.assertCounting("vm");
        b.node.stop("vm", StopOptions.FORCE);
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        try (OutputReader frames = new OutputReader(b.node.store().get("vm"))) {
            for (OutputLog.Frame frame; (frame = frames.next()) != null; ) {
                output.write(frame.data());
            }
        }
        assertThat(b.node.store().get("vm").log()).hasBinaryContent(output.toByteArray());
        // All three processes have marked their lines, and the first one's marks have migrated.
        Queztl.Result timed = b.cli.run("logs", "-t", "vm");
        assertThat(timed.err()).isEmpty();
        List<String> times = timed.out().lines().map(line -> line.substring(0, 30)).toList();
        assertThat(times).isSorted();
        assertThat(Instant.parse(times.getLast())).isAfter(arrived);
    }

    @Test
    @LongTest
    void poolsVm_migratesWithTheDiskThatItWasGiven() throws Exception {
        String image = image();
        a.cli.done("pool", image);
        a.cli.done("run", "-d", "--name", "vm", image, "sh", "-c", COUNT);
        a.cli.done("pool", "rm", image);
        assertThat(Path.of("/proc/" + a.node.get("vm").pid(), "cmdline"))
                .content()
                .contains("-Dqueztl.pool=");
        a.exec("vm", "echo kept >/file; busybox sync");

        migration(a, b).start().complete();

        b.assertCounting("vm");
        b.node.stop("vm", StopOptions.FORCE);
        b.node.start("vm", line -> {});
        assertThat(b.exec("vm", "cat /file")).isEqualTo("kept\n");
    }

    @Test
    @LongTest
    void debian_migrates_andPowersOffAtTheTarget() throws Exception {
        a.cli.done("run", "-d", "--name", "vm", "--agent", "debian");
        String boot = a.exec("vm", "cat /proc/sys/kernel/random/boot_id | tee /root/boot");

        migration(a, b).start().complete();

        assertThat(b.exec("vm", "cat /root/boot /proc/sys/kernel/random/boot_id"))
                .isEqualTo(boot + boot);
        b.node.call("vm", new Operation.Shutdown());
        assertThat(b.node.await("vm").outcome()).isEqualTo("powered off");
    }

    @Test
    @LongTest
    void pausedAndResizedVm_staysSo_andRebootsAtTheTarget() throws Exception {
        runCounter("--max-cpus", "2", "--max-memory", "256M", "--on-reboot", "restart");
        Operation.SizeState size = a.node.call("vm", new Operation.Size(2L, 192L << 20));
        a.exec("vm", "touch /before");
        a.node.call("vm", new Operation.Pause());

        migration(a, b).start().complete();

        assertThat(b.node.get("vm").state()).isEqualTo("paused");
        assertThat(b.node.call("vm", new Operation.Size(null, null))).isEqualTo(size);
        b.node.call("vm", new Operation.Resume());
        b.assertCounting("vm");
        b.cli.run("exec", "vm", "reboot", "-f");
        await("the reboot")
                .until(() -> b.cli.run("exec", "vm", "test", "!", "-e", "/before").status() == 0);
    }

    @Test
    @LongTest
    void supervisor_startsNoSecondCopy_andRestartsTheVmAtTheTarget() throws Exception {
        String id = runCounter();
        a.node.store()
                .change(a.node.store().get(id), metadata -> metadata.with(Restart.parse("always")));
        List<String> errors = new CopyOnWriteArrayList<>();
        List<Thread> supervisors = new ArrayList<>();
        for (MigrationHost host : List.of(a, b)) {
            Supervisor supervisor = new Supervisor(host.node, (vm, error) -> errors.add(error));
            supervisors.add(Thread.startVirtualThread(() -> supervisor.run(true)));
        }
        try {
            ManualMigration migration = migration(a, b).start();
            migration.await();
            StoredVm left = Objects.requireNonNull(a.node.store().folder(id));
            await("the source's exit").until(() -> !left.running());
            assertThat(b.endpoint.settle(id, migration.id)).isTrue();

            ProcessHandle.of(Objects.requireNonNull(b.node.get("vm").pid()))
                    .orElseThrow()
                    .destroyForcibly();

            await("the restart").until(() -> b.events(id).contains("start"));
            assertThat(left.running()).isFalse();
            assertThat(a.events(id)).containsExactly("start");
            assertThat(errors).isEmpty();
        } finally {
            for (Thread supervisor : supervisors) {
                supervisor.interrupt();
                supervisor.join();
            }
        }
    }
}
