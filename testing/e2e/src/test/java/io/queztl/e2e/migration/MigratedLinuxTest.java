package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.GrubDisk;
import io.queztl.e2e.support.StockMachine;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.guests.stock.StockFirmware;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockModules;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.MigratableImage;
import io.queztl.limits.Evidence;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Soak;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.FirmwareConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Linux is migrated within this JVM while it checks its memory, disk, share and network. */
@Timeout(1800)
class MigratedLinuxTest {
    /** Runs until a line is typed, and reports what differs. */
    private static final String WORK =
            """
            mkdir -p /mnt/s; mount -t 9p -o trans=virtio,version=9p2000.L s /mnt/s
            ip link set eth0 up; ip addr add 10.0.2.15/24 dev eth0
            head -c 1048576 /dev/urandom >/tmp/a; sum=$(md5sum </tmp/a)
            while [ ! -e /tmp/end ]; do
              cp /tmp/a /tmp/b; [ "$(md5sum </tmp/b)" = "$sum" ] || echo WRONG memory
              mv /tmp/b /tmp/a
            done &
            (read line </dev/ttyS0; touch /tmp/end) &
            exec 3>>/mnt/s/log
            n=0
            while [ ! -e /tmp/end ]; do
              n=$((n + 1)); at=$((n % 16))
              head -c 131072 /dev/urandom >/tmp/r
              dd if=/tmp/r of=/dev/vda bs=128k seek=$at oflag=direct conv=fsync 2>/dev/null
              dd if=/dev/vda bs=128k skip=$at count=1 iflag=direct 2>/dev/null | cmp - /tmp/r || echo WRONG disk
              ping -c 1 -W 60 10.0.2.2 >/dev/null || echo WRONG network
              echo $n >&3 || echo WRONG share
              echo round $n
            done
            wait; stty -echo
            """;

    private static final int DISK = 4 << 20;

    @TempDir Path folder = Path.of("");

    private final ByteArrayOutputStream printed = new ByteArrayOutputStream();

    private String text() {
        return printed.toString(StandardCharsets.US_ASCII);
    }

    private List<String> rounds() {
        return text().lines().filter(line -> line.startsWith("round ")).toList();
    }

    private MachineBuilder builder(VmConfig config) {
        return new MachineBuilder(config, new SoftwareAccelerator()).console(printed);
    }

    private static CacheFolder cache() {
        return CacheFolder.of(new Home(System.getenv()));
    }

    @Test
    void busyGuest_byEachKindOfMigration_losesNothing() throws Exception {
        migrate(3);
    }

    @Test
    @Soak
    void busyGuest_migratedOften_losesNothing() throws Exception {
        migrate(Integer.getInteger("queztl.test.migrations", 100));
    }

    private void migrate(int times) throws Exception {
        StockGuest stock = StockGuest.obtain(cache(), StockGuest.Flavour.GENERIC, line -> {});
        List<List<String>> drivers =
                List.of(
                        StockModules.DISK,
                        StockModules.NETWORK,
                        StockModules.SHARE,
                        StockModules.BALLOON);
        VmConfig bare =
                StockMachine.config(stock, folder.resolve("initrd"), WORK, drivers)
                        .withCpus(2)
                        .withMemory(256 << 20);
        Files.createDirectory(folder.resolve("share"));
        VirtualMachine machine = builder(withNewDisk(bare, 0)).build();
        try {
            machine.start();
            for (int i = 1; i <= times; i++) {
                awaitRound(machine);
                VmConfig there = i % 3 == 0 ? machine.migration().config() : withNewDisk(bare, i);
                InProcessMigration migration =
                        new InProcessMigration(machine, offer -> builder(there));
                machine =
                        (i % 3 == 0
                                        ? migration.sameHost()
                                        : i % 3 == 1 ? migration : migration.postCopy())
                                .complete();
                System.out.println(migration.result());
            }
            awaitRound(machine);
            assertThat(machine.console().receive(new byte[] {'\n'})).isOne();
            assertThat(machine.awaitExit()).as(text()).isInstanceOf(Outcome.PoweredOff.class);
        } finally {
            Evidence.note(text());
            machine.close();
        }
        assertThat(text()).doesNotContain("WRONG");
        List<String> numbers =
                IntStream.rangeClosed(1, rounds().size()).mapToObj(String::valueOf).toList();
        assertThat(rounds()).isEqualTo(numbers.stream().map(n -> "round " + n).toList());
        assertThat(Files.readAllLines(folder.resolve("share/log"))).isEqualTo(numbers);
    }

    private VmConfig withNewDisk(VmConfig config, int number) throws IOException {
        Path disk = folder.resolve("disk%d.qcow2".formatted(number));
        Images.createQcow2(disk, DISK, MigratableImage.UNIT, 3);
        return config.withDevices(
                List.of(
                        DiskConfig.parse(disk.toString()),
                        Objects.requireNonNull(
                                NetConfig.parse("user,mac=06:00:5e:12:34:56", () -> folder)),
                        new ShareConfig(folder.resolve("share"), "s", true, 0, 0),
                        new BalloonConfig(16 << 20)));
    }

    private void awaitRound(VirtualMachine machine) {
        int before = rounds().size();
        await("two rounds")
                .until(() -> {
                    assertThat(machine.ended()).as(text()).isFalse();
                    return rounds().size() >= before + 2;
                });
    }

    /** Real mode, shadow RAM, flash, and the start of the second vCPU. */
    @ParameterizedTest
    @ValueSource(strings = {"seabios", "ovmf"})
    @LongTest
    void guestThatFirmwareBoots_isMigratedThroughoutItsBoot(String name) throws Exception {
        GrubDisk.require();
        StockFirmware firmware =
                name.equals("ovmf")
                        ? StockFirmware.ovmf(cache(), line -> {})
                        : StockFirmware.seabios(cache(), line -> {});
        VmConfig config =
                VmConfig.of(new FirmwareConfig(firmware.rom(), firmware.variables(), null, false))
                        .withCpus(2)
                        .withMemory(256 << 20)
                        .withDevices(
                                List.of(
                                        DiskConfig.parse(
                                                GrubDisk.create(folder) + ",format=raw,ro")));
        VirtualMachine machine = builder(config).build();
        int migrations = 0;
        try {
            machine.start();
            while (!machine.ended()) {
                InProcessMigration migration =
                        new InProcessMigration(machine, offer -> builder(config));
                VirtualMachine target =
                        (migrations % 2 == 0 ? migration : migration.postCopy()).attempt().started;
                if (target != null) {
                    machine.close();
                    machine = target;
                    Thread.sleep(100L * ++migrations);
                } else {
                    assertThat(migration.sourceFailure())
                            .hasMessageMatching("the VM (has ended|is not running).*");
                }
            }
            assertThat(machine.awaitExit()).as(text()).isInstanceOf(Outcome.PoweredOff.class);
        } finally {
            Evidence.note(text());
            machine.close();
        }
        assertThat(migrations).isGreaterThan(1);
        assertThat(text()).contains(GrubDisk.MARKER);
    }
}
