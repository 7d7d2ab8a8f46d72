package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.e2e.cluster.TestCluster;
import io.queztl.e2e.support.GrubDisk;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The life of a server that is installed from the CD of {@code
 * testing/e2e/suites/server-installer.sh}. It has no agent of Queztl's, and is reachable only while
 * its card keeps its name.
 */
@Timeout(3600)
@LongTest
class InstalledServerTest extends OwnFoldersFixture {
    private static final int SSH_FAILED = 255;
    private static final String BOOT_ID = "cat /proc/sys/kernel/random/boot_id";

    /**
     * Prints the UUID, the card's name and address, the disk's slot and serial number, and how many
     * boot entries of the installer are among the UEFI variables.
     */
    private static final String IDENTITY =
            "cat /sys/class/dmi/id/product_uuid; grep -H . /sys/class/net/en*/address;"
                    + " basename $(realpath /sys/block/vda/device/..); cat /sys/block/vda/serial;"
                    + " echo; echo entries=$(efibootmgr 2>/dev/null | grep -c debian)";

    private static final String OVF =
            """
            <Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1" xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1"
                xmlns:rasd="http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_ResourceAllocationSettingData">
              <References><File ovf:href="disk.vmdk" ovf:id="file1"/></References>
              <DiskSection><Disk ovf:diskId="disk1" ovf:fileRef="file1"
                ovf:format="http://www.vmware.com/interfaces/specifications/vmdk.html#streamOptimized"/></DiskSection>
              <VirtualSystem ovf:id="vm"><Name>imported</Name><VirtualHardwareSection>
                <Item><rasd:ResourceType>3</rasd:ResourceType><rasd:VirtualQuantity>1</rasd:VirtualQuantity></Item>
                <Item><rasd:AllocationUnits>byte * 2^20</rasd:AllocationUnits><rasd:ResourceType>4</rasd:ResourceType>
                  <rasd:VirtualQuantity>640</rasd:VirtualQuantity></Item>
                <Item><rasd:HostResource>ovf:/disk/disk1</rasd:HostResource><rasd:ResourceType>17</rasd:ResourceType></Item>
                <Item><rasd:Address>%s</rasd:Address><rasd:ResourceType>10</rasd:ResourceType></Item>
              </VirtualHardwareSection></VirtualSystem>
            </Envelope>
            """;

    private final int port = Ports.reserve();
    private String key = "";

    @ParameterizedTest
    @ValueSource(strings = {"seabios", "ovmf"})
    void server_isInstalled_staysTheSameMachine_isResized_andMoves(String firmware)
            throws Exception {
        String disc = install(firmware);
        String identity = ssh(IDENTITY);
        assertThat(identity.lines())
                .hasSize(5)
                .endsWith(firmware.equals("ovmf") ? "entries=1" : "entries=0");
        assertThat(ssh("findmnt -no SOURCE /")).isEqualTo("/dev/mapper/system-root");

        own.done("stop", "server");
        own.done("update", "server", "--remove-disk", disc);
        own.done("start", "server");
        assertThat(ssh(IDENTITY)).as("after a stop, without the CD").isEqualTo(identity);

        resize();
        own.done("migrate", "server");
        own.done("snapshot", "server", "large");
        ssh("touch lost");
        own.done("restore", "large", "--into=server");
        assertThat(ssh("ls; " + IDENTITY)).as("migrated and rolled back").isEqualTo(identity);
        assertSize(2, 2304);
        reboot();
        assertThat(ssh(IDENTITY)).as("after a reboot").isEqualTo(identity);
        assertSize(2, 2304);
        resizeWithoutAgent();

        // Only the agent's freeze brings this write to the disk in time.
        ssh("echo Queztl >visited");
        String backups = folder.resolve("backups").toString();
        own.done("backup", "create", "server", "--to", backups);
        own.done("rm", "-f", "server");
        failOver(backups, identity);
        own.done("backup", "restore", "server", "--from", backups, "--start");
        assertThat(ssh(IDENTITY)).as("restored from a backup").isEqualTo(identity);
        assertThat(ssh("cat visited")).isEqualTo("Queztl");

        Path exported = inQemu("server", "echo QEMU >>visited; " + IDENTITY, identity);
        if (firmware.equals("seabios")) {
            importAgain(exported, identity.replaceFirst("(?s).*/address:(\\S+).*", "$1"));
        }
        own.done("daemon", "--stop");
    }

    /** Returns the CD, from which the VM {@code server} is being installed. */
    private String install(String firmware) throws Exception {
        assumeTrue(System.getProperty("user.name").equals("root"), "only root can make the CD");
        GrubDisk.require();
        SuiteGuest installer = SuiteGuest.build("server-installer");
        key = installer.value("key");
        String disk = folder.resolve("server.qcow2").toString();
        own.done("image", "create", disk, "3G");
        own.done(
                "run",
                "-d",
                "--name=server",
                "-m700M",
                "-p" + port + ":22",
                "--firmware=" + firmware,
                "--disk=" + disk + ",format=qcow2,serial=system",
                "--cdrom=" + installer.value("image"));
        return installer.value("image");
    }

    /** qemu-guest-agent brings the new parts online; the memory reaches beyond 4 GiB. */
    private void resize() throws Exception {
        ssh("until systemctl -q is-active qemu-guest-agent; do sleep 1; done");
        own.done("update", "server", "--cpus=3", "--memory=2560M");
        assertSize(3, 2560);
        own.done("update", "server", "--cpus=2", "--memory=2304M");
        assertSize(2, 2304);
    }

    private void resizeWithoutAgent() throws Exception {
        ssh("systemctl mask --runtime --now qemu-guest-agent");
        String[] update = {"update", "server", "--cpus=3", "--memory=2560M"};
        Queztl.Result first = own.run(update);
        assertThat(first.status()).isNotZero();
        assertThat(first.err()).contains("does not use the new vCPUs and memory");
        ssh(first.err().replaceFirst(".*run this in it: ", ""));
        own.done(update);
        assertSize(3, 2560);
        own.done("update", "server", "--cpus=1", "--memory=2G");
        assertSize(1, 2048);
        ssh("systemctl unmask --runtime qemu-guest-agent && systemctl start qemu-guest-agent");
    }

    /** Restores it in a cluster, where it migrates to a node that then dies. */
    private void failOver(String backups, String identity) throws Exception {
        try (TestCluster cluster = TestCluster.start(3, Map.of("QUEZTL_CLUSTER_TIME_SCALE", "2"))) {
            OwnFolders first = cluster.node(1);
            first.done("backup", "restore", "server", "--from", backups);
            first.done("update", "server", "--ha=on", "--memory=700M");
            first.done("start", "server");
            assertThat(ssh(IDENTITY)).as("restored in a cluster").isEqualTo(identity);
            first.done("migrate", "server", "node2");
            assertThat(ssh(IDENTITY)).as("on another node").isEqualTo(identity);
            String before = ssh("echo flushed >record; sync; " + BOOT_ID);
            first.done("cluster", "demo", "--kill", "node2");
            assertThat(ssh(BOOT_ID)).isNotEqualTo(before);
            assertThat(ssh(IDENTITY)).as("after a failover").isEqualTo(identity);
            assertThat(ssh("cat record")).isEqualTo("flushed");
        }
    }

    /** The kernel and the firmware keep some of the memory. */
    private void assertSize(int cpus, long mebibytes) {
        assertThat(ssh("nproc")).isEqualTo(Integer.toString(cpus));
        assertThat(Long.parseLong(ssh("grep MemTotal /proc/meminfo | tr -dc 0-9")) >> 10)
                .isBetween(mebibytes - 150, mebibytes);
    }

    private void reboot() {
        String before = ssh(BOOT_ID);
        ssh("systemd-run -q --on-active=1 systemctl reboot");
        await("the next boot").until(() -> !ssh(BOOT_ID).equals(before));
    }

    /** Exports a VM, and runs a command in it under QEMU. Returns the disk as that leaves it. */
    private Path inQemu(String vm, String command, String expected) throws Exception {
        Path out = folder.resolve(vm + ".exported");
        own.done("stop", vm);
        own.done("export", vm, out.toString());
        Path script = out.resolve("qemu.sh");
        String forward = "user,id=net0,hostfwd=tcp:127.0.0.1:" + port + "-:22";
        // QEMU would also take a /dev/kvm that cannot run guests.
        Files.writeString(
                script,
                Files.readString(script)
                        .replace("user,id=net0", forward)
                        .replace("kvm:tcg", "tcg"));
        Process qemu =
                new ProcessBuilder(script.toString(), "-nographic")
                        .redirectErrorStream(true)
                        .redirectOutput(out.resolve("log").toFile())
                        .start();
        try {
            assertThat(ssh(command)).as("in QEMU").isEqualTo(expected);
            // As the manual advises before an import.
            ssh(
                    "sed -i \"s/^Name=.*/MACAddress=$(cat /sys/class/net/en*/address)/\""
                            + " /etc/systemd/network/card.network;"
                            + " systemd-run -q --on-active=1 systemctl poweroff");
            assertThat(qemu.waitFor(5, TimeUnit.MINUTES)).isTrue();
        } finally {
            qemu.destroyForcibly().waitFor();
        }
        return out.resolve("disk0.qcow2");
    }

    private void importAgain(Path disk, String mac) throws Exception {
        String vmdk = folder.resolve("disk.vmdk").toString();
        String ova = folder.resolve("server.ova").toString();
        Tool.run("qemu-img", "convert", "-Ovmdk", "-osubformat=streamOptimized", "" + disk, vmdk);
        Files.writeString(folder.resolve("server.ovf"), OVF.formatted(mac));
        Tool.run("tar", "-C", folder.toString(), "-cf", ova, "server.ovf", "disk.vmdk");
        own.done("rm", "server");
        own.done("import", ova);
        own.done("update", "imported", "-p" + port + ":22");
        own.done("start", "imported");
        ssh("echo imported >>visited");
        own.done("migrate", "imported");
        ssh("echo migrated >>visited");
        inQemu("imported", "cat visited", "Queztl\nQEMU\nimported\nmigrated");
    }

    /** Returns the output of a command that must succeed, once the server is reachable. */
    private String ssh(String command) {
        List<String> line =
                List.of(
                        "ssh",
                        "-q",
                        "-Fnone",
                        "-i" + key,
                        "-p" + port,
                        "-oBatchMode=yes",
                        "-oIdentitiesOnly=yes",
                        "-oConnectTimeout=30",
                        "-oStrictHostKeyChecking=accept-new",
                        "-oUserKnownHostsFile=" + folder.resolve("hosts"),
                        "root@127.0.0.1",
                        command);
        Queztl.Result result =
                await("the server's sshd")
                        .pollInterval(Duration.ofSeconds(1))
                        .until(
                                () -> Tool.result(new ProcessBuilder(line)),
                                each -> each.status() != SSH_FAILED);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out().strip();
    }
}
