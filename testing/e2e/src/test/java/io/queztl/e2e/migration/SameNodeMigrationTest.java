package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.StopOptions;
import io.queztl.api.VmInfo;
import io.queztl.node.DaemonClient;
import io.queztl.testkit.LongTest;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** {@code queztl migrate VM} replaces a VM's process, without a cluster or a daemon. */
class SameNodeMigrationTest extends TwoHostsFixture {
    @Test
    void migrate_replacesTheProcess_whileClientsCarryOn() throws Exception {
        Path disk = Files.write(folder.resolve("disk.img"), new byte[1 << 20]);
        String id = runCounter("--disk", disk + ",format=raw", "--net", "user", "-p", "80");
        a.exec("vm", "mkdir /www; echo page >/www/index.html; httpd -h /www");
        VmInfo before = a.node.get("vm");
        Path followed = folder.resolve("followed");
        Process logs = a.cli.builder("logs", "-f", "vm").redirectOutput(followed.toFile()).start();
        Process waiting = a.cli.builder("wait", "vm").start();

        assertThat(a.cli.done("migrate", "vm")).contains("new process");

        VmInfo after = a.node.get("vm");
        assertThat(after.pid()).isNotEqualTo(before.pid());
        assertThat(after.started()).isEqualTo(before.started());
        assertThat(after.ports()).isEqualTo(before.ports());
        String address = Objects.requireNonNull(after.ports()).getFirst().split("->", -1)[0];
        try (InputStream page =
                URI.create("http://" + address)
                        .toURL()
                        .openConnection(Proxy.NO_PROXY)
                        .getInputStream()) {
            assertThat(page).hasContent("page\n");
        }
        a.exec("vm", "echo written | dd of=/dev/vda conv=fsync");
        assertThat(disk).content().startsWith("written\n");
        a.assertCounting("vm");
        assertThat(logs.isAlive() && waiting.isAlive()).isTrue();
        assertThat(DaemonClient.rpcSocket(a.node.home())).doesNotExist();

        a.node.stop("vm", StopOptions.FORCE);
        assertThat(logs.waitFor()).isZero();
        assertThat(followed).hasSameBinaryContentAs(a.node.store().get(id).log());
        assertThat(waiting.getInputStream()).hasContent("7\n");
        assertThat(a.events(id)).containsExactly("start", "migrate", "end");
    }

    @Test
    @LongTest
    void killedTargetOrCommand_leavesOneCopy_andTheNextMigrationWorks() throws Exception {
        a.cli.done("run", "-d", "--name", "vm", "-m", "128M", image(), "sh", "-c", COUNT);
        String id = a.node.get("vm").key();
        for (String step : List.of("target-pre-copy", "target-go")) {
            a.hold(step);
            Process migrate = a.cli.builder("migrate", "vm").start();
            a.reached(step, migrate).destroyForcibly();
            a.release(step);
            assertThat(migrate.waitFor()).as(step).isEqualTo(4);
            a.exec("vm", "echo %s >>/file; busybox sync".formatted(step));
            a.assertCounting("vm");
        }
        a.hold("source-pre-copy");
        Process migrate = a.cli.builder("migrate", "vm").start();
        a.reached("source-pre-copy", migrate);
        a.cli.refused(12, "is migrating", "migrate", "vm");
        migrate.destroyForcibly().waitFor();
        a.release("source-pre-copy");
        await("the migration").until(() -> a.events(id).contains("migrate"));

        a.cli.done("migrate", "--post-copy", "vm");

        a.assertCounting("vm");
        assertThat(a.events(id)).containsExactly("start", "migrate", "migrate");
        a.node.stop("vm", StopOptions.FORCE);
        a.node.start("vm", line -> {});
        assertThat(a.exec("vm", "cat /file")).isEqualTo("target-pre-copy\ntarget-go\n");
    }

    @Test
    @LongTest
    void vmsThatCannotMigrate_areRefused() throws Exception {
        runCounter("--port", "p=" + folder.resolve("port.sock"));
        a.cli.refused(12, "port.sock cannot be migrated", "migrate", "vm");
        a.cli.done("run", "-d", "--rm", "--name", "transient", "--exec", "sleep 1000");
        a.cli.refused(12, "with --rm", "migrate", "transient");
        a.cli.refused(12, "not in a cluster", "migrate", "vm", "other");
    }
}
