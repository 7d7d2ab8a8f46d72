package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A persistent VM's guest sees the same machine after each event of its life. */
@Timeout(900)
class SameMachineTest extends OwnFoldersFixture {
    /** Prints a line for each card and disk: its slot, and its address or serial number. */
    private static final String DEVICES =
            "for each in /sys/class/net/eth*/address /sys/block/vd*/serial; do"
                    + " echo $(realpath ${each%/*}/device/..) $(cat $each); done | sed 's/.*0000:00://' | sort";

    private List<String> devices(String vm) throws Exception {
        return own.done("exec", vm, "sh", "-c", DEVICES).lines().toList();
    }

    private void restart() throws Exception {
        own.done("stop", "--force", "a");
        own.done("start", "a");
    }

    private String disk(String name) throws IOException {
        return Files.write(folder.resolve(name + ".raw"), new byte[1 << 20]) + ",serial=" + name;
    }

    @Test
    @LongTest
    void addressesSlotsAndSerials_surviveChangesRollbacksMigrationsAndBackups() throws Exception {
        own.done(
                "run",
                "-d",
                "--name=a",
                "-m192M",
                "--disk=" + disk("one"),
                "--disk=" + disk("two"),
                "--net=user",
                "--net=user");
        List<String> expected = new ArrayList<>(devices("a"));
        assertThat(expected).hasSize(4);

        own.done("stop", "--force", "a");
        own.done("update", "a", "--remove-disk=one", "--remove-net=0", "--on-reboot=restart");
        own.done("start", "a");
        expected.remove(2);
        expected.remove(0);
        assertThat(devices("a")).as("after removals").isEqualTo(expected);

        own.done("update", "a", "--add-disk=" + disk("three"), "--add-net=user");
        assertThat(devices("a")).hasSize(4).containsAll(expected);
        expected = devices("a");
        restart();
        assertThat(devices("a")).as("after a hot plug and a stop").isEqualTo(expected);

        own.done("snapshot", "a", "before");
        own.done("restore", "before", "--into=a");
        own.done("migrate", "a");
        assertThat(devices("a")).as("after a rollback and a migration").isEqualTo(expected);
        restart();
        assertThat(devices("a")).as("after their next boot").isEqualTo(expected);

        own.done("restore", "-d", "--name=b", "before");
        own.done("restart", "-t0", "b");
        assertThat(devices("b")).as("restored from the snapshot").isEqualTo(expected);
        own.done("rm", "-f", "b");

        String backups = folder.resolve("backups").toString();
        own.done("backup", "create", "a", "--to", backups);
        own.done("backup", "restore", "a", "--from", backups, "--name=copy", "--start");
        assertThat(devices("copy"))
                .as("a copy has other addresses")
                .hasSize(4)
                .filteredOn(expected::contains)
                .hasSize(2)
                .noneMatch(line -> line.contains(" 06:"));
        own.done("rm", "-f", "a", "copy");
        own.done("backup", "restore", "a", "--from", backups, "--start");
        assertThat(devices("a")).as("restored from the backup").isEqualTo(expected);
        own.done("daemon", "--stop");
    }
}
