package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.DeviceSet;
import io.queztl.api.ForkOptions;
import io.queztl.api.Node;
import io.queztl.api.VmUpdate;
import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.control.Operation;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.spec.Digest;
import io.queztl.base.CommandException;
import io.queztl.base.files.DataFolder;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A VM gets and loses disks, volumes, interfaces and ports, and still migrates, forks, restarts and
 * is backed up.
 */
class DeviceChangeTest extends ClusterFixture {
    private static final DeviceSet NONE = DeviceSet.NONE;
    private static final int BLOCK = 1 << 16;
    private static final int BLOCKS = 64;

    /**
     * Overwrites the blocks of the disk 'data.raw' in turn, after it has compared each with its
     * checksum.
     */
    private static final String WRITER =
            """
            cd /dev/shm; disk=$(disk data.raw); n=0
            until [ -e stop ]; do
                i=$((n % 64)); n=$((n + 1))
                [ ! -e sum$i ] || dd if=$disk bs=64k skip=$i count=1 iflag=direct | sha256sum | cmp -s - sum$i || echo $n >>wrong
                head -c 65536 /dev/urandom >block; sha256sum <block >sum$i
                dd if=block of=$disk bs=64k seek=$i oflag=direct || echo $n >>wrong
                echo $n >next; mv next count
            done
            : >stopped
            """;

    private static final String FUNCTIONS =
            """
            PATH=/dev/.queztl/bin
            disk() { echo /dev/$(grep -lx $1 /sys/block/*/serial | cut -d/ -f4); }
            written() { end=$(($(cat /dev/shm/count) + $1)); until [ $(cat /dev/shm/count) -ge $end ]; do usleep 50000; done; }
            """;

    @TempDir Path folder = Path.of("");

    private Node first() {
        return api(1);
    }

    private String shell(String vm, String script) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int status = first().exec(vm, Operation.Exec.script(FUNCTIONS + script), null, out, out);
        String text = out.toString(StandardCharsets.UTF_8);
        assertThat(status).as(text).isZero();
        return text;
    }

    private void add(String vm, DeviceSet devices) throws Exception {
        first().update(vm, VmUpdate.NONE.adding(devices));
    }

    private void remove(String vm, DeviceSet devices) throws Exception {
        first().update(vm, VmUpdate.NONE.removing(devices));
    }

    private String disk(String name) throws IOException {
        return Files.write(
                        folder.resolve(name),
                        Arrays.copyOf(name.getBytes(StandardCharsets.UTF_8), BLOCKS * BLOCK))
                .toString();
    }

    private void run(String... options) throws Exception {
        node(1).done(
                        Stream.of(
                                        List.of(
                                                "run",
                                                "-d",
                                                "-m",
                                                "160M",
                                                "--name=vm",
                                                "--node=node1"),
                                        List.of(options),
                                        List.of(
                                                CountingVm.storeImage(cluster().home(1)),
                                                "busybox",
                                                "nc",
                                                "-ll",
                                                "-p",
                                                "7",
                                                "-e",
                                                "busybox",
                                                "cat"))
                                .flatMap(List::stream)
                                .toArray(String[]::new));
    }

    static boolean echoes(int port) {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            socket.setSoTimeout(5000);
            socket.getOutputStream().write(7);
            return socket.getInputStream().read() == 7;
        } catch (IOException e) {
            return false;
        }
    }

    @Test
    @LongTest
    void diskAttachedUnderLoad_isWrittenMigratedAndDetached_withoutADifference() throws Exception {
        int port = Ports.reserve();
        run();
        shell(
                "vm",
                "(until [ -e /dev/shm/stop ]; do dd if=/dev/urandom of=/load bs=64k count=4 conv=fsync; done) >/dev/null 2>&1 &");
        assertThat(
                        node(1).done(
                                        "update",
                                        "vm",
                                        "--add-disk",
                                        disk("gap.raw"),
                                        "--add-disk",
                                        disk("data.raw"),
                                        "-p",
                                        port + ":7"))
                .isEqualTo("127.0.0.1:" + port + "->7/tcp\n");
        shell("vm", "echo 0 >/dev/shm/count; (" + WRITER + ") >/dev/null 2>&1 & written 8");
        await("the new port").until(() -> echoes(port));
        // The target must leave this slot empty.
        remove("vm", NONE.withDisks("gap.raw"));

        cluster().migrate("vm", 2);
        await("the port after the migration").until(() -> echoes(port));
        List<String> sums =
                shell(
                                "vm",
                                "written 66; cd /dev/shm; : >stop; until [ -e stopped ]; do usleep 50000; done; ! cat wrong 2>/dev/null && cut -c-64 $(seq 0 63 | sed s/^/sum/)")
                        .lines()
                        .toList();
        add("vm", NONE.withDisks(disk("late.raw")).withNetworks("user"));
        assertThat(shell("vm", "head -c 8 $(disk late.raw); ip -4 addr show eth1"))
                .startsWith("late.raw")
                .contains("inet ");
        assertThat(
                        node(3).run("update", "vm", "--remove-disk", "data.raw", "--unpublish", "7")
                                .err())
                .contains("/detached on its node");

        assertThat(echoes(port)).isFalse();
        byte[] data =
                Files.readAllBytes(
                        DataFolder.of(cluster().home(2)).resolve("detached/vm/data.raw"));
        assertThat(
                        IntStream.range(0, BLOCKS)
                                .mapToObj(i ->
                                        Digest.of(
                                                        Arrays.copyOfRange(
                                                                data, i * BLOCK, (i + 1) * BLOCK))
                                                .replace("sha256:", "")))
                .containsExactlyElementsOf(sums);
    }

    @Test
    @LongTest
    void changedVm_forksRestartsAndIsBackedUp() throws Exception {
        int port = Ports.reserve();
        node(1).done("volume", "create", "--disk", "--size", "32M", "changed");
        first().networks().create(NetworkRequest.named("changed"));
        // A verbose guest is not cached, so it lacks the network's driver until the host sends it.
        run("--verbose", "--net", "none", "-v", "changed:/old");
        assertThat(shell("vm", "ls /sys/module")).doesNotContain("virtio_net");
        shell("vm", "echo volume >/old/file; cd /old; sleep 9999 >/dev/null 2>&1 & echo $! >/pid");
        assertThatThrownBy(() -> remove("vm", NONE.withVolumes("/old")))
                .hasMessageContaining("/old is in use");
        shell(
                "vm",
                ": >/old/writable; kill $(cat /pid); while [ -e /proc/$(cat /pid)/cwd ]; do usleep 10000; done");
        remove("vm", NONE.withVolumes("/old"));
        assertThatThrownBy(() -> add("vm", NONE.withVolumes(folder + ":/host")))
                .hasMessageContaining("stop it first");
        assertThatThrownBy(() -> add("vm", NONE.withDisks(disk("bad.raw") + ",format=qcow2")))
                .hasMessageContaining("not a qcow2 image");
        add(
                "vm",
                NONE.withDisks(disk("a.raw"), disk("b.raw"))
                        .withVolumes("changed:/new")
                        .withNetworks("changed")
                        .withPorts(port + ":7"));
        await("the new interface").until(() -> echoes(port));
        shell(
                "vm",
                "mke2fs $(disk b.raw) && mkdir /b && mount $(disk b.raw) /b && echo disk >/b/file");
        assertThatThrownBy(() -> remove("vm", NONE.withDisks("b.raw")))
                .hasMessageContaining("is mounted");

        String fork = first().snapshots().fork("vm", ForkOptions.of(1), _ -> {}).getFirst();
        remove("vm", NONE.withVolumes("changed").withNetworks("changed").withPorts("7"));
        first().volumes().remove("changed");
        assertThat(shell("vm", "ls /sys/class/net")).isEqualTo("lo\n");
        first().remove("vm", true);

        // Its disks are overlays that go by their position.
        remove(fork, NONE.withDisks("a.raw").withNetworks("changed").withPorts("7"));
        first().networks().remove("changed");
        add(fork, NONE.withDisks(disk("c.raw")));
        shell(fork, "umount /b; echo -n C | dd of=$(disk c.raw) conv=fsync");
        BackupPlace place = new BackupPlace(folder.resolve("backups").toString(), Map.of());
        BackupInfo backup = first().backups().create(fork, place, false, _ -> {});
        first().remove(fork, true);
        Files.delete(folder.resolve("c.raw"));
        first().backups().restore(backup.name(), place, "back", _ -> {});

        add(
                "back",
                NONE.withDisks(disk("d.raw"))
                        .withVolumes(folder + ":/host:ro")
                        .withNetworks("user")
                        .withPorts(port + ":7"));
        first().start("back", _ -> {});
        assertThat(
                        shell(
                                "back",
                                "mount $(disk b.raw) /b; cat /new/file /b/file; head -qc 5 $(disk c.raw) $(disk d.raw) /host/a.raw"))
                .isEqualTo("volume\ndisk\nC.rawd.rawa.raw");
        await("the port of the stopped VM").until(() -> echoes(port));
    }

    @Test
    void everyChange_outlivesRebootMigrationAndRestore() throws Exception {
        int oldPort = Ports.reserve();
        int port = Ports.reserve();
        node(1).done("volume", "create", "--disk", "--size", "32M", "removed");
        node(1).done("volume", "create", "--disk", "--size", "32M", "added");
        run(
                "--on-reboot=restart",
                "--cpus=1",
                "--max-cpus=2",
                "--max-memory=256M",
                "--net=none",
                "--volume=removed:/old",
                "--disk=" + disk("old.raw") + ",serial=old.raw");
        add(
                "vm",
                NONE.withDisks(disk("new.raw"))
                        .withVolumes("added:/new")
                        .withNetworks("user", "user")
                        .withPorts(oldPort + ":7"));
        remove(
                "vm",
                NONE.withDisks("old.raw").withVolumes("removed").withNetworks("1").withPorts("7"));
        add("vm", NONE.withPorts(port + ":7"));
        node(1).done("update", "vm", "--cpus=2", "--memory=256M", "--limit=cpu=1.5");
        node(1).done("disk", "resize", "vm", "1", "8M");
        shell("vm", "echo volume >/new/file");

        reboot("vm");
        assertChanged("vm", port);
        assertThat(echoes(oldPort)).isFalse();

        cluster().migrate("vm", 2);
        assertChanged("vm", port);

        node(2).done("snapshot", "vm", "changed");
        first().remove("vm", true);
        node(2).done("restore", "-d", "--name=copy", "changed");
        // It gets another host port if the cluster has yet to release that of the removed VM.
        port = Integer.parseInt(node(2).done("ps").replaceFirst("(?s).*:(\\d+)->7/tcp.*", "$1"));
        assertChanged("copy", port);
        // A rollback takes the size from the definition, which the restore has written.
        node(2).done("update", "copy", "--limit=cpu=0");
        node(2).done("restore", "changed", "--into", "copy", "--from-other-vm");
        assertSize("copy", 2, 256, "max");

        node(2).done("update", "copy", "--cpus=1", "--memory=224M");
        node(2).done("restore", "changed", "--into", "copy", "--from-other-vm");
        assertSize("copy", 1, 224, "max");

        // What boots it has been through a migration and a snapshot by now.
        node(2).done("update", "copy", "--cpus=2", "--memory=256M", "--limit=cpu=1.5");
        reboot("copy");
        assertChanged("copy", port);
    }

    private void reboot(String vm) throws Exception {
        shell(vm, ": >/dev/shm/before; sync; (sleep 1; reboot -f) >/dev/null 2>&1 &");
        await("the reboot")
                .until(() -> {
                    try {
                        OutputStream nothing = OutputStream.nullOutputStream();
                        return first().exec(
                                                vm,
                                                Operation.Exec.script("[ ! -e /dev/shm/before ]"),
                                                null,
                                                nothing,
                                                nothing)
                                == 0;
                    } catch (IOException | CommandException e) {
                        return false;
                    }
                });
    }

    private void assertChanged(String vm, int port) throws Exception {
        assertSize(vm, 2, 256, "150000");
        assertThat(
                        shell(
                                        vm,
                                        """
                                        cat /new/file; grep -c ' /old ' /proc/mounts; ls /sys/block | grep -c vd
                                        blockdev --getsize64 $(disk new.raw); ls /sys/class/net
                                        """)
                                .lines())
                .containsExactly("volume", "0", "3", "8388608", "eth0", "lo");
        await("the published port").until(() -> echoes(port));
    }

    private void assertSize(String vm, int cpus, long mebibytes, String quota) throws Exception {
        assertThat(shell(vm, "nproc; cd /sys/fs/cgroup; cat memory.max cpu.max").lines())
                .containsExactly("" + cpus, "" + (mebibytes << 20), quota + " 100000");
        assertThat(first().call(vm, new Operation.Size(null, null)))
                .isEqualTo(new Operation.SizeState(cpus, 2, mebibytes << 20, 256 << 20));
    }
}
