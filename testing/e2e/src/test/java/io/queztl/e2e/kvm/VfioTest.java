package io.queztl.e2e.kvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.GuestProgram;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code --vfio} in a QEMU machine with an emulated IOMMU, NVMe disk and network card. */
@Timeout(5400)
@Tag("vfio")
class VfioTest {
    /** A hub connects the card to the machine's own. The two functions of slot 13 share a group. */
    private static final String DEVICES =
            """
            -drive file=%2$s,format=raw,if=none,id=sata -device ahci,id=ahci,addr=15 -device ide-hd,drive=sata,bus=ahci.0
            -drive file=%1$s,format=raw,if=none,id=disk -device nvme,drive=disk,serial=assigned,addr=10
            -netdev hubport,id=a,hubid=0 -device e1000e,netdev=a,addr=11,romfile=
            -netdev hubport,id=b,hubid=0 -device virtio-net-pci,netdev=b,addr=12,romfile=
            -device edu,addr=13.0,multifunction=on -device virtio-rng-pci,addr=13.1 -device edu,addr=14
            """;

    /** The JVM's optimizing compiler costs more than it gains on an emulated CPU. */
    private static final String SETUP =
            """
            export QUEZTL_JAVA_OPTIONS=-XX:TieredStopAtLevel=1
            for slot in 10 11 13 15; do
                device=/sys/bus/pci/devices/0000:00:$slot.0
                echo vfio-pci >$device/driver_override
                [ ! -e $device/driver ] || echo 0000:00:$slot.0 >$device/driver/unbind
                echo 0000:00:$slot.0 >/sys/bus/pci/drivers_probe
            done
            ip addr add 192.0.2.1/24 dev eth0; ip link set eth0 up
            mkdir www; head -c 1000000 /dev/urandom >www/data; httpd -h www
            disk='until [ -e /dev/nvme0n1 ]; do sleep 1; done'
            """;

    /** IntMode selects MSI-X (2) or INTx (0) for the card; the SATA controller uses MSI. */
    private static final String WORK =
            """
            part() { echo "== $1"; }
            dmesg -n 1; exec 2>&1; tar xf /dev/vda -C /
            part fio
            /usr/bin/fio --name=check --filename=/dev/nvme0n1 --ioengine=libaio --direct=1 --iodepth=16 \\
                --rw=randwrite --bsrange=512-128k --size=8m --verify=crc32c --verify_fatal=1 --thread
            part in-place; /overwritten-code /dev/nvme0n1
            part format; mke2fs /dev/nvme0n1; mkdir -p /mnt; mount -t ext4 /dev/nvme0n1 /mnt
            part programs
            for n in 1 2 1 2; do
                cp /program$n /mnt/program; sync; echo 3 >/proc/sys/vm/drop_caches; /mnt/program
            done
            part sata; head -n 1 /dev/sda; grep ahci /proc/interrupts
            for mode in 2 0; do
                part mode$mode
                [ $mode = 2 ] || { rmmod e1000e; insmod /etc/queztl/modules/*e1000e.ko IntMode=$mode; }
                ip addr add 192.0.2.2/24 dev eth0; ip link set eth0 up
                for try in $(seq 30); do ping -c 1 -W 2 192.0.2.1 >/dev/null && break; done
                ping -c 2 192.0.2.1; wget -qO- http://192.0.2.1/data | md5sum; grep eth0 /proc/interrupts
            done
            part log; dmesg | grep -iE 'nvme.*timeout|nobody cared|unit hang'; part end
            """;

    @TempDir private Path job = Path.of("");
    @TempDir private Path folder = Path.of("");

    private KvmHost host() throws Exception {
        Path disk = folder.resolve("nvme");
        try (RandomAccessFile file = new RandomAccessFile(disk.toFile(), "rw")) {
            file.writeBytes("on the disk\n");
            file.setLength(16 << 20);
        }
        return KvmHost.withIommu(
                job, DEVICES.formatted(disk, Files.copy(disk, folder.resolve("sata"))));
    }

    /** Returns an archive of fio, and of programs that differ in one hot instruction. */
    private Path tools() throws Exception {
        Path archive = GuestProgram.installed("/usr/bin/fio", folder);
        GuestProgram.compile("overwritten-code", folder);
        Path source =
                Files.writeString(
                        folder.resolve("program.c"),
                        """
                        #include <stdio.h>
                        int main(void) { int s = 0; for (int i = 0; i < 100000; i++) s += N; printf("%d\\n", s); }
                        """);
        for (int n = 1; n <= 2; n++) {
            Tool.run(
                    "gcc", "-static", "-DN=" + n, "-o", folder + "/program" + n, source.toString());
        }
        Tool.run(
                "tar",
                "rf",
                archive.toString(),
                "-C",
                folder.toString(),
                "overwritten-code",
                "program1",
                "program2");
        return archive;
    }

    @Test
    @Timeout(600)
    void guest_readsAnAssignedDisk() throws Exception {
        Map<String, String> parts =
                host().run(
                                SETUP
                                        + """
                                        part disk; queztl run --accel kvm --cpu x86-64-v2 -m 192M --vfio 00:10.0 --exec "$disk; head -n 1 /dev/nvme0n1" --stats 2>stats
                                        part stats; cat stats
                                        """);
        assertThat(parts.get("disk")).isEqualTo("on the disk\n");
        assertThat(parts.get("stats"))
                .as("KVM forwards its interrupts")
                .containsPattern("assigned +[1-9]");
    }

    @ParameterizedTest
    @LongTest
    @ValueSource(strings = {"kvm", "software"})
    void diskAndCard_work_withEachKindOfInterrupt(String accelerator) throws Exception {
        Files.writeString(job.resolve("work"), WORK);
        Map<String, String> parts =
                host().with(tools(), "tools.tar")
                        .run(
                                SETUP
                                        + """
                                        part sum; md5sum <www/data
                                        part boot; queztl run --verbose --accel %s --cpu x86-64-v2 -m 512M --vfio 00:10.0 --vfio 0000:00:11.0 --vfio 00:15.0 \\
                                            --disk tools.tar,format=raw,ro --exec "$disk; $(cat work)"
                                        """
                                                .formatted(accelerator));
        assertThat(parts.get("fio")).contains("err= 0", "READ:", "WRITE:");
        assertThat(parts.get("in-place")).isEqualTo("fresh\n");
        assertThat(parts.get("programs")).isEqualTo("100000\n200000\n".repeat(2));
        assertThat(parts.get("sata"))
                .startsWith("on the disk\n")
                .containsPattern(" [1-9]\\d* +PCI-MSI");
        assertThat(parts.get("mode2"))
                .contains("2 packets received", parts.get("sum"))
                .containsPattern(" [1-9]\\d* +PCI-MSI.* eth0-rx-0");
        assertThat(parts.get("mode0"))
                .contains("2 packets received", parts.get("sum"))
                .containsPattern(" [1-9]\\d* +IO-APIC");
        assertThat(parts.get("log")).isEmpty();
    }

    @Test
    @LongTest
    void obstacles_areNamed_andARebootResetsTheDevice() throws Exception {
        Map<String, String> parts =
                host().run(
                                SETUP
                                        + """
                                        export QUEZTL_ACCEL=kvm
                                        run() { queztl run --cpu x86-64-v2 -m 192M "$@"; echo status $?; }
                                        part unbound; run --vfio 00:14.0
                                        part shared; run --vfio 00:13.0
                                        part doctor; queztl doctor
                                        { cat /etc/passwd; echo user:x:1000:1000::/tmp/user:/bin/sh; } >passwd; mount --bind passwd /etc/passwd
                                        mkdir /tmp/user; chown 1000 /tmp/user; chmod -R a+rX /job; chmod 666 /dev/kvm
                                        user() { su user -c "ulimit -l 8192; /job/package/queztl run --vfio 00:10.0 --exec true"; }
                                        part permission; user
                                        part locked; chown 1000 /dev/vfio/*; user
                                        part start; run -d --name one --on-reboot restart --vfio 00:10.0 --exec "$disk
                                            head -n 1 /dev/nvme0n1 | grep again || { echo again >/dev/nvme0n1; sync; reboot -f; }; sleep 9999"
                                        for try in $(seq 60); do sleep 20; queztl logs one | grep again && break; done
                                        part busy; run --vfio 00:10.0
                                        part snapshot; queztl snapshot one
                                        part fork; queztl fork one
                                        part end; queztl rm -f one
                                        """);
        assertThat(parts.get("unbound")).contains("bound to no driver", "driverctl", "status 4");
        assertThat(parts.get("shared"))
                .contains("with 0000:00:13.1, which the driver virtio-pci uses");
        assertThat(parts.get("doctor"))
                .contains(
                        "[8086:10d3] vfio-pci; ready",
                        "bind 0000:00:13.1 to vfio-pci too",
                        "memlock",
                        "native mode");
        assertThat(parts.get("permission")).contains("chown user /dev/vfio/");
        assertThat(parts.get("locked")).contains("'ulimit -l' allows 8M");
        assertThat(parts.get("start")).contains("again");
        assertThat(parts.get("busy")).contains("it is busy", "status 4");
        assertThat(parts.get("snapshot")).contains("cannot save VM", "--vfio");
        assertThat(parts.get("fork")).contains("the PCI device 0000:00:10.0");
    }
}
