package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.process.ShellText;
import io.queztl.e2e.support.DebianVm;
import io.queztl.e2e.support.DirectCli;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.TerminalSession;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * {@code queztl run debian}, from a disk that is kept: to the login, with packages installed by its
 * network, ssh and a clean end. Then the same disk by its own GRUB and firmware.
 */
@Timeout(3600)
class DebianGuestTest {
    private static final DirectCli CLI = DirectCli.USUAL;
    private static final int MINUTES = 15;
    private static final int PACKAGES = 148;

    /** Where the partition of the root file system begins. */
    private static final int ROOT_AT = 16 << 20;

    @TempDir Path folder = Path.of("");

    /** What is wrong with a kernel that prints this. */
    private static final String COMPLAINTS =
            "dmesg | grep -E 'BUG|Oops|segfault|general protection|WARNING:|Call Trace"
                    + "|rcu.*stall|soft lockup|traps:|EXT4-fs error|I/O error'; true";

    @Test
    @WhenChanged({
        "devices.firmware",
        "devices.power",
        "guests.debian",
        "guests.mirror",
        "guests.stock",
        "runner.agent"
    })
    void debian_livesALifeOnAKeptDisk() throws Exception {
        lifeCycle(1, "seabios");
    }

    @Test
    @LongTest
    void debian_doesSoWithTwoCpusAndUefi() throws Exception {
        lifeCycle(2, "ovmf");
    }

    @Test
    void stop_duringTheBoot_shutsTheGuestDown() throws Exception {
        String name = "debian-booting";
        try (DebianVm vm = new DebianVm(name, folder, "debian")) {
            await("the start, after the image is built")
                    .atMost(Duration.ofMinutes(3 * MINUTES))
                    .pollInterval(Duration.ofMillis(200))
                    .failFast(() -> vm.end(0) != -1)
                    .until(() -> CLI.done("ps").matches("(?s).*" + name + " +\\d+ running.*"));
            // On a busy host, the boot outlasts the command's wait.
            Queztl.Result stop = Queztl.run("stop", name);
            assertThat(vm.end(MINUTES)).as(stop + vm.printed()).isZero();
            assertThat(vm.printed()).contains("reboot: Power down");
        }
    }

    private void lifeCycle(int cpus, String firmware) throws Exception {
        for (String name : List.of("mmdebstrap", "ssh", "ssh-keygen", "e2fsck", "qemu-img")) {
            Prerequisites.require(Files.exists(Tool.find(name)), name + " is not installed");
        }
        String name = "debian-" + cpus;
        Path key = folder.resolve("key.pub");
        try (DebianVm vm =
                new DebianVm(
                        name,
                        folder,
                        "-c",
                        Integer.toString(cpus),
                        "-m",
                        "1G",
                        "--persist",
                        name,
                        "--ssh-key",
                        key.toString(),
                        "--agent",
                        "--share",
                        Files.createDirectory(folder.resolve("shared")) + ":shared",
                        "--hostname",
                        name,
                        "debian")) {
            vm.await("root@" + name + ":~#", 3 * MINUTES);
            Queztl.Result state =
                    vm.ssh(
                            "nproc; hostname; dpkg-query -W -f '.\\n' | wc -l;"
                                    + " systemctl is-system-running --wait",
                            MINUTES);
            List<String> lines = state.out().lines().toList();
            assertThat(lines).as(state.err()).hasSize(4);
            assertThat(lines).startsWith(Integer.toString(cpus), name).endsWith("running");
            assertThat(Integer.parseInt(lines.get(2))).isGreaterThanOrEqualTo(PACKAGES);
            Queztl.Result apt =
                    vm.ssh(
                            "export DEBIAN_FRONTEND=noninteractive; apt-get update"
                                    + " && apt-get install -y sl && test -x /usr/games/sl",
                            MINUTES);
            assertThat(apt.status()).as(apt.out() + apt.err()).isZero();
            assertThat(vm.ssh(COMPLAINTS, MINUTES).out()).isEmpty();
            SystemdAgent.check(script -> exec(name, script));
            // It must not delay the shutdown.
            Process shell =
                    TerminalSession.start(folder, ShellText.quoted(Queztl.command("shell", name)));
            TerminalSession.await(shell, "root@" + name);
            if (cpus == 1) {
                vm.ssh("systemctl poweroff", MINUTES);
            } else {
                vm.pressPowerButton();
            }
            assertThat(vm.end(MINUTES)).as(vm.printed()).isZero();
            shell.destroy();
        }
        Path disk = DebianVm.disk(folder, name);
        check(disk);
        boolean efi = firmware.equals("ovmf");
        try (DebianVm vm =
                new DebianVm(
                        "grub-" + cpus,
                        folder,
                        "-c",
                        Integer.toString(cpus),
                        "-m",
                        "1G",
                        "--firmware",
                        firmware,
                        "--disk",
                        disk + ",format=qcow2")) {
            vm.await("root@" + name + ":~#", MINUTES);
            Queztl.Result state =
                    vm.ssh(
                            "test -x /usr/games/sl && findmnt -n -o SOURCE /;"
                                    + " test -d /sys/firmware/efi; echo $?",
                            MINUTES);
            assertThat(state.out()).as(state.err()).isEqualTo("/dev/vda2\n" + (efi ? 0 : 1) + "\n");
            assertThat(
                            vm.ssh(
                                            "journalctl -b -1 -n 4 -u queztl-agent; journalctl -b -1 -u queztl-shares",
                                            MINUTES)
                                    .out())
                    .as("the previous shutdown")
                    .contains("Stopped queztl-agent", "Stopped queztl-shares")
                    .doesNotContain("timed out", "Failed");
            assertThat(vm.ssh(COMPLAINTS, MINUTES).out()).isEmpty();
            vm.pressPowerButton();
            assertThat(vm.end(MINUTES)).as(vm.printed()).isZero();
        }
        check(disk);
    }

    private static Queztl.Result exec(String name, String script) {
        return CLI.run("exec", name, "sh", "-c", script);
    }

    /** Everybody looks for errors in the disk. */
    private void check(Path disk) throws Exception {
        assertThat(Tool.run("qemu-img", "check", "-f", "qcow2", disk.toString()))
                .contains("No errors were found");
        assertThat(Queztl.run("image", "check", "--format", "qcow2", disk.toString()).status())
                .isZero();
        Path raw = folder.resolve("converted.raw");
        Queztl.Result converted =
                Queztl.run(
                        "image",
                        "convert",
                        "--from-format",
                        "qcow2",
                        "--to-format",
                        "raw",
                        disk.toString(),
                        raw.toString());
        assertThat(converted.status()).as(converted.err()).isZero();
        assertThat(Tool.run(Tool.find("e2fsck").toString(), "-fn", raw + "?offset=" + ROOT_AT))
                .doesNotContain("recover", "Fix", "Clear");
        Files.delete(raw);
    }

    @Test
    void whatDebianDoesNotTake_isRefused() {
        assertThat(DirectCli.usageError("debian", "true")).contains("queztl exec");
        assertThat(DirectCli.usageError("--exec", "true", "debian")).contains("--exec");
        assertThat(DirectCli.usageError("--init", "debian")).contains("--init");
        assertThat(DirectCli.usageError("--hostname", "a_b", "debian")).contains("--hostname");
        assertThat(DirectCli.usageError("--ssh-key", "/none", "debian")).contains("--ssh-key");
        assertThat(DirectCli.usageError("--hostname", "x")).contains("queztl run debian");
        assertThat(DirectCli.usageError("--persist", "../x", "debian"))
                .contains("invalid disk name");
    }
}
