package io.queztl.e2e.library;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.Disk;
import io.queztl.DiskFormat;
import io.queztl.ExecResult;
import io.queztl.Gpu;
import io.queztl.MiB;
import io.queztl.QueztlException;
import io.queztl.Tap;
import io.queztl.Vm;
import io.queztl.VmBuilder;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.cluster.CountingVm;
import io.queztl.e2e.devices.GpuTest;
import io.queztl.e2e.support.Namespace;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.stock.StockGuest;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/**
 * The example of {@code docs/use/java.md}. It runs in a network namespace, with its TAP interfaces.
 */
public class OwnMachineTest extends OwnFoldersFixture {
    @Test
    void ownKernelNewDiskTapAndGpu_bootAndWork() throws Exception {
        try (Namespace namespace = Namespace.create()) {
            // The namespace has no way to fetch it.
            StockGuest stock =
                    StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), _ -> {});
            Files.copy(stock.bootFile(), folder.resolve("vmlinux"));
            Tool.run("cp", "-r", stock.modules().toString(), folder + "/modules");
            GpuTest.program(folder);
            DataFolder.createPrivate(folder.resolve("queztl"));
            ProcessBuilder program = own.builder();
            program.environment().put("QUEZTL_AOT", "off");
            Tool.run(
                    program.command(
                            namespace.inside(
                                    Queztl.java(OwnMachineTest.class, folder.toString()))));
        }
    }

    /** Takes the test's folder. */
    public static void main(String[] arguments) throws Exception {
        Path folder = Path.of(arguments[0]);
        String image = CountingVm.storeImage(new Home(System.getenv()));
        Disk data = Disk.create(folder.resolve("data.qcow2"), DiskFormat.QCOW2, MiB.of(50 * 1024));
        Tap tap = Tap.named("tap0").address("192.168.7.2/24").hostAddress("192.168.7.1/24");
        VmBuilder machine =
                Vm.builder()
                        .cpus(4)
                        .memory(MiB.of(4096))
                        .kernel(folder.resolve("vmlinux"))
                        .kernelModules(folder.resolve("modules"))
                        .image(image)
                        .command("sleep", "9999")
                        .disk(data)
                        .tap(tap)
                        .gpu(Gpu.simulator());
        try (Vm vm = machine.build().boot()) {
            assertThat(vm.exec("busybox", "ping", "-c", "1", "192.168.7.1").status()).isZero();
            use(vm, folder);
        }
    }

    private static String shell(Vm vm, String script) {
        ExecResult result = vm.exec("sh", "-c", "PATH=/dev/.queztl/bin; " + script);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.output();
    }

    private static void use(Vm vm, Path folder) {
        assertThat(shell(vm, "nproc; blockdev --getsize64 /dev/vdb; ip route"))
                .startsWith("4\n" + (50L << 30) + "\ndefault via 192.168.7.1");
        assertThat(Long.parseLong(shell(vm, "awk '/MemTotal/ { print $2 }' /proc/meminfo").strip()))
                .isBetween(3800L << 10, 4096L << 10);
        vm.copyIn(folder.resolve("p"), "/p");
        assertThat(shell(vm, ": >/stop; " + GpuTest.COMPUTE))
                .startsWith("Queztl GPU simulator\n")
                .endsWith("all right\n");
        assertThatThrownBy(
                        () -> Disk.create(folder.resolve("data.qcow2"), DiskFormat.RAW, MiB.of(1)))
                .isInstanceOf(QueztlException.class);

        vm.addDisk(Disk.create(folder.resolve("logs.raw"), DiskFormat.RAW, MiB.of(64)));
        vm.addInterface(Tap.named("tap1").address("192.168.8.2/24").hostAddress("192.168.8.1/24"));
        vm.removeInterface("tap0");
        Vm twin = Vm.fromDescription(vm.description());

        assertThat(shell(vm, "cat /sys/block/vdc/serial; ping -c 1 192.168.8.1"))
                .startsWith("logs.raw");
        assertThat(Path.of("/sys/class/net/tap0")).doesNotExist();
        try (twin) {
            assertThat(twin.create().description())
                    .isEqualTo(vm.description())
                    .contains("tap1", "logs.raw", "\"kernel\":\"file-");
        }
    }
}
