package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.DirectCli;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** {@code --on-reboot restart}: the same VM starts again, its disks as they were. */
@Timeout(600)
class RebootTest {
    /** Notes its starts on the disk, and reboots until there were three. */
    private static final String COUNT =
            "tr -d '\\0' </dev/vda >/tmp/log; up=$(cut -d . -f 1 /proc/uptime);"
                    + " echo start with $(nproc) CPUs, $((up < 300)) >>/tmp/log;"
                    + " dd if=/tmp/log of=/dev/vda conv=sync 2>/dev/null; sync;"
                    + " [ $(wc -l </tmp/log) -lt 3 ] || { cat /tmp/log; exit 5; };"
                    + " echo b >/proc/sysrq-trigger; sleep 100";

    @TempDir Path folder = Path.of("");

    @Test
    @Tag("kernel")
    void guestThatRebootsByAcpi_startsAgain() throws Exception {
        reboot("a", "2");
    }

    /** By the keyboard controller and by a triple fault. */
    @ParameterizedTest
    @CsvSource({"k,2", "t,1"})
    @LongTest
    void guestThatRebootsOtherwise_startsAgain(String way, String cpus) throws Exception {
        reboot(way, cpus);
    }

    private void reboot(String way, String cpus) throws Exception {
        Path disk = folder.resolve("disk.raw");
        Files.write(disk, new byte[1 << 20]);
        Queztl.Result result =
                Queztl.run(
                        "run",
                        "--on-reboot",
                        "restart",
                        "-c",
                        cpus,
                        "--disk",
                        disk.toString(),
                        "--append",
                        "reboot=" + way,
                        "--exec",
                        COUNT);

        assertThat(result.out())
                .as(result.err())
                .isEqualTo("start with %s CPUs, 1\n".formatted(cpus).repeat(3));
        assertThat(result.status()).isEqualTo(5);
    }

    /** What boots it is in the snapshot, and in each that follows. */
    @Test
    @LongTest
    void vmThatWasRestored_andItsCopy_startAgain() throws Exception {
        OwnFolders own = new OwnFolders(folder);
        try {
            own.done("run", "-d", "--name=a", "--agent", "-m=128M", "--on-reboot=restart");
            own.done("exec", "a", "touch", "/tmp/before");
            own.done("snapshot", "a", "s");
            own.done("stop", "--force", "a");
            own.done("restore", "-d", "--name=b", "s");
            own.done("snapshot", "b", "t");
            own.done("snapshot", "rm", "s");
            reboot(own, "b");

            own.done("snapshot", "merge", "t");
            assertThat(own.done("snapshot", "check", "t")).isEmpty();
            own.done("restore", "-d", "--name=c", "t");
            assertThat(own.done("fork", "c")).isEqualTo("c-1\n");
            reboot(own, "c-1");
            assertThat(own.done("exec", "c-1", "hostname")).isEqualTo("c-1\n");
        } finally {
            own.stopAll();
        }
    }

    /** Has a guest reboot that has written a file, and waits until that is gone. */
    private static void reboot(OwnFolders own, String vm) throws Exception {
        own.done("exec", vm, "test", "-e", "/tmp/before");
        own.run("exec", "-d", vm, "reboot", "-f");
        await("the reboot")
                .until(() -> own.run("exec", vm, "test", "-e", "/tmp/before").status() == 1);
    }

    @Test
    void otherWords_areRefused() {
        assertThat(DirectCli.usageError("--on-reboot", "again")).contains("'restart' or 'end'");
    }
}
