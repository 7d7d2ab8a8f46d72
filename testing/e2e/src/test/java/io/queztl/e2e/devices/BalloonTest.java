package io.queztl.e2e.devices;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.devices.virtio.balloon.BalloonStatistics;
import io.queztl.devices.virtio.balloon.VirtioBalloon;
import io.queztl.e2e.support.GuestConsole;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.StockMachine;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockModules;
import io.queztl.testkit.LongTest;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The stock guest, with Debian's module {@code virtio_balloon}, gives memory back to the host. */
@LongTest
@Tag("kernel")
@Timeout(600)
class BalloonTest {
    private static final long MIB = 1 << 20;
    private static final String FILL = "tr '\\0' x </dev/zero | head -c 120m >/tmp/x";

    private static final String COMMAND =
            FILL
                    + "; sum1=$(md5sum </tmp/x); echo filled; read x; rm /tmp/x; echo removed; read x; "
                    + FILL
                    + "; [ \"$(md5sum </tmp/x)\" = \"$sum1\" ] && echo same; read x";

    @TempDir Path folder = Path.of("");

    /** Memory of shared mappings that this process takes, which guests' RAM is. */
    private static long shared() {
        try {
            return Files.readAllLines(Path.of("/proc/self/status")).stream()
                            .filter(line -> line.startsWith("RssShmem:"))
                            .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                            .findFirst()
                            .orElseThrow()
                    << 10;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void memory_freedOrInTheBalloon_isTheHostsAgain() throws Exception {
        StockGuest stock = StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), line -> {});
        VmConfig config =
                StockMachine.config(
                                stock,
                                folder.resolve("initrd"),
                                COMMAND,
                                List.of(StockModules.BALLOON))
                        .withMemory(384 * MIB)
                        .withDevices(List.of(new BalloonConfig(0)));
        GuestConsole out = new GuestConsole();
        long before = shared();
        try (VirtualMachine vm =
                new MachineBuilder(config, new SoftwareAccelerator()).console(out).build()) {
            VirtioBalloon balloon = vm.devices(VirtioBalloon.class).getFirst();
            vm.start();
            out.awaitText("filled");
            long full = shared() - before;
            assertThat(full).isGreaterThan(120 * MIB);

            next(vm);
            await("reports of free pages").until(() -> shared() - before < full - 60 * MIB);

            BalloonStatistics statistics = balloon.statistics(60_000);
            assertThat(statistics).isNotNull();
            assertThat(statistics.totalBytes()).isBetween(250 * MIB, 384 * MIB);
            assertThat(statistics.freeBytes()).isBetween(150 * MIB, 384 * MIB);
            balloon.target(100 * MIB);
            await("balloon").until(() -> balloon.actual() == 100 * MIB);
            BalloonStatistics less = balloon.statistics(60_000);
            assertThat(less).isNotNull();
            // Not what was free before: while Linux reports pages, it does not count them.
            assertThat(less.freeBytes()).isLessThan(less.totalBytes() - 100 * MIB);
            long low = shared() - before;
            balloon.target(0);
            await("no balloon").until(() -> balloon.actual() == 0);

            next(vm);
            out.awaitText("same");
            System.out.printf(
                    "guest RAM on the host: %d MiB with a file of 120 MiB, %d MiB after its removal"
                            + " and the balloon, %d MiB with it again%n",
                    full / MIB, low / MIB, (shared() - before) / MIB);
        }
    }

    private static void next(VirtualMachine vm) {
        assertThat(vm.console().receive("\n".getBytes(StandardCharsets.US_ASCII))).isEqualTo(1);
    }

    @Test
    void balloon_ofAllMemory_isRefused() {
        assertThat(Queztl.run("run", "--balloon", "512M").err()).contains("--balloon");
    }
}
