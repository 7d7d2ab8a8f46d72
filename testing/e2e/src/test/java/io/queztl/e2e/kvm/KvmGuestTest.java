package io.queztl.e2e.kvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.StockMachine;
import io.queztl.guests.stock.StockGuest;
import io.queztl.testkit.KvmBed;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Linux under real KVM, which {@link KvmBed} has on any host. */
@LongTest
class KvmGuestTest {
    @Test
    void guest_goesOnUnderTheSoftwareCpu_andBackUnderKvm(@TempDir Path job) throws Exception {
        Prerequisites.require(KvmBed.isPossible(), "there is no QEMU to emulate a host with KVM");
        StockGuest stock = StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), line -> {});
        Files.copy(stock.kernel(), job.resolve("kernel"));
        StockMachine.config(stock, job.resolve("initrd"), KvmGuest.WORK, List.of());

        KvmBed.Result result =
                new KvmBed(job)
                        .env("KVM_BED_EMULATOR", "scripts/qemu.sh")
                        .withAll()
                        .run(
                                "",
                                KvmGuest.class,
                                "kernel",
                                "initrd",
                                "/tmp",
                                "kvm",
                                "software",
                                "kvm");

        assertThat(result.status()).as(result.printed()).isZero();
        String[] parts = result.printed().split("(?m)^under ");
        assertThat(parts).as(result.printed()).hasSize(4);
        for (int n = 1; n < parts.length; n++) {
            checkSteps(parts[n]);
        }
        assertThat(result.printed()).contains("cpus 2");
    }

    /** Each step follows from the one before, wherever that was done. */
    static void checkSteps(String printed) {
        List<String> steps = printed.lines().filter(line -> line.startsWith("step ")).toList();
        assertThat(steps).as(printed).hasSizeGreaterThanOrEqualTo(KvmGuest.STEPS);
        int number = Integer.parseInt(steps.getFirst().split(" ")[1]);
        long value = 1;
        for (int n = 1; n < number; n++) {
            value = next(value);
        }
        for (String step : steps) {
            value = next(value);
            assertThat(step).isEqualTo("step %d %d".formatted(number++, value));
        }
    }

    private static long next(long value) {
        return (value * 1103515245 + 12345) % (1L << 31);
    }
}
