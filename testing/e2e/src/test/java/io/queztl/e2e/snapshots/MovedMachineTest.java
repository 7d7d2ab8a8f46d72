package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.GrubDisk;
import io.queztl.e2e.support.GuestConsole;
import io.queztl.e2e.support.StockMachine;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.guests.stock.StockFirmware;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockModules;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.random.Seeds;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.ConsoleConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.FirmwareConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PanicConfig;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.config.VsockConfig;
import io.queztl.vmm.config.WatchdogConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Machines with every kind of device are saved at random moments, put together anew, saved again,
 * which must give the same, and go on to their end.
 */
@Timeout(900)
class MovedMachineTest {
    /** Uses what it has, and says what does not work. */
    private static final String WORK =
            """
            mkdir -p /mnt/s; mount -t 9p -o trans=virtio,version=9p2000.L s /mnt/s
            ip link set eth0 up; ip addr add 10.0.2.15/24 dev eth0
            exec 3>/dev/watchdog0
            for i in $(seq 12); do
              echo pat >&3
              ping -c 1 -W 30 10.0.2.2 >/dev/null || echo no network in $i
              echo $i >/mnt/s/$i && [ "$(cat /mnt/s/$i)" = $i ] || echo no share in $i
              head -c 100 /dev/hwrng | wc -c | grep -qx 100 || echo no random numbers in $i
              echo "line $i" >/dev/hvc0
              usleep 200000
            done
            printf V >&3
            [ $(ls /mnt/s | wc -l) = 12 ] && echo all right
            """;

    private static final List<List<String>> DRIVERS =
            List.of(
                    StockModules.NETWORK,
                    StockModules.ENTROPY,
                    StockModules.CONSOLE,
                    StockModules.BALLOON,
                    StockModules.SOCKETS,
                    StockModules.SHARE,
                    StockModules.WATCHDOG,
                    StockModules.PANIC);

    @TempDir Path folder = Path.of("");
    private GuestConsole console;

    @BeforeEach
    void openConsole() throws IOException {
        console = new GuestConsole();
    }

    /** Runs a machine to its end, through saved ones. */
    private Outcome run(VmConfig config) throws Exception {
        Random random = new Random(Seeds.seed("MovedMachineTest"));
        SavedMachine origin = null;
        for (int i = 1; ; i++) {
            Path saved = folder.resolve("saved" + i);
            MachineBuilder builder =
                    new MachineBuilder(
                                    config.withDevices(disks(config, origin)),
                                    new SoftwareAccelerator())
                            .console(console);
            if (origin != null) {
                builder.from(origin);
            }
            try (VirtualMachine vm = builder.build()) {
                if (origin != null) {
                    Path again = folder.resolve("again" + i);
                    vm.save(again);
                    SavedGuest.assertSame(folder.resolve("saved" + (i - 1)), again);
                }
                vm.start();
                // Later ones run longer, so that the guest gets to its end on a slow host, too.
                long millis = (1500L + random.nextInt(2500)) * Math.max(1, i - 6);
                SavedGuest.letRun(vm, millis);
                if (vm.ended() || !saves(vm, saved)) {
                    vm.flush();
                    return vm.awaitExit();
                }
            }
            origin = SavedMachine.in(saved);
        }
    }

    /** False if it has ended just before. */
    private static boolean saves(VirtualMachine vm, Path folder) throws Exception {
        try {
            vm.save(folder);
            return true;
        } catch (VmException | IOException e) {
            if (vm.ended()) {
                return false;
            }
            throw e;
        }
    }

    private List<DeviceConfig> disks(VmConfig config, @Nullable SavedMachine origin)
            throws Exception {
        List<DeviceConfig> devices = new ArrayList<>();
        int disks = 0;
        for (DeviceConfig device : config.devices()) {
            if (device instanceof DiskConfig disk && origin != null) {
                Path file = folder.resolve("overlay" + disks);
                Files.deleteIfExists(file);
                devices.add(origin.disk(disks++, disk, file));
            } else {
                devices.add(device);
            }
        }
        return devices;
    }

    @Test
    @Tag("kernel")
    @WhenChanged({"devices.*", "machine.state", "vmm.builder", "vmm.snapshot"})
    void machineWithEveryDevice_goesOn() throws Exception {
        goesOn(3);
    }

    @Test
    @LongTest
    void machineWithOneVcpu_goesOn() throws Exception {
        goesOn(1);
    }

    private void goesOn(int cpus) throws Exception {
        StockGuest stock =
                StockGuest.obtain(
                        CacheFolder.of(new Home(System.getenv())),
                        StockGuest.Flavour.GENERIC,
                        line -> {});
        NetConfig net =
                Objects.requireNonNull(NetConfig.parse("user,mac=06:00:5e:12:34:56", () -> folder));
        Path share = Files.createDirectory(folder.resolve("share"));
        VmConfig config =
                StockMachine.config(stock, folder.resolve("initrd"), WORK, DRIVERS)
                        .withCpus(cpus)
                        .withMemory(256 << 20)
                        .withDevices(
                                List.of(
                                        net,
                                        new ConsoleConfig(),
                                        new PortConfig("org.example", folder.resolve("p")),
                                        new ShareConfig(share, "s", true, 0, 0),
                                        new AgentConfig(),
                                        new VsockConfig(7, folder.resolve("v")),
                                        new BalloonConfig(16 << 20),
                                        new WatchdogConfig(WatchdogConfig.Action.RESET),
                                        new PanicConfig()));

        assertThat(run(config)).as(console.text()).isInstanceOf(Outcome.PoweredOff.class);
        assertThat(console.text()).contains("all right", "line 1", "line 12").doesNotContain("no ");
    }

    /** Flash, shadow RAM, and what the firmware reads tables from. */
    @ParameterizedTest
    @ValueSource(strings = {"seabios", "ovmf"})
    @LongTest
    void machineThatFirmwareBoots_goesOn(String name) throws Exception {
        GrubDisk.require();
        CacheFolder cache = CacheFolder.of(new Home(System.getenv()));
        StockFirmware firmware =
                name.equals("ovmf")
                        ? StockFirmware.ovmf(cache, line -> {})
                        : StockFirmware.seabios(cache, line -> {});
        Path disk = GrubDisk.create(folder);
        VmConfig config =
                VmConfig.of(new FirmwareConfig(firmware.rom(), firmware.variables(), null, false))
                        .withMemory(256 << 20)
                        .withDevices(List.of(DiskConfig.parse(disk + ",format=raw")));

        assertThat(run(config)).as(console.text()).isInstanceOf(Outcome.PoweredOff.class);
        assertThat(console.text()).contains(GrubDisk.MARKER);
    }

    @Test
    void stateOfAnotherMachine_isRefused() throws Exception {
        Path kernel = TinyKernel.LOOP.write(folder);
        VmConfig config = VmConfig.of(kernel).withMemory(16 << 20);
        Path saved = folder.resolve("saved");
        try (VirtualMachine vm = new MachineBuilder(config, new SoftwareAccelerator()).build()) {
            vm.save(saved);
        }
        for (VmConfig other :
                List.of(
                        config.withCpus(2),
                        config.withMemory(32 << 20),
                        config.withDevices(List.of(new BalloonConfig(0))))) {
            MachineBuilder builder =
                    new MachineBuilder(other, new SoftwareAccelerator())
                            .from(SavedMachine.in(saved));
            assertThat(
                            assertThrows(
                                    VmException.class,
                                    () -> {
                                        try (VirtualMachine vm = builder.build()) {
                                            vm.start();
                                        }
                                    }))
                    .hasMessageContaining("cannot restore");
        }
    }
}
