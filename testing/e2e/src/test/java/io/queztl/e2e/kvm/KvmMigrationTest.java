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

/** Live migration between real KVM, which {@link KvmBed} has on any host, and the software CPU. */
@LongTest
class KvmMigrationTest {
    @Test
    void guest_migratesBetweenKvmAndTheSoftwareCpu_inBothDirections(@TempDir Path job)
            throws Exception {
        Prerequisites.require(KvmBed.isPossible(), "there is no QEMU to emulate a host with KVM");
        migrate(new KvmBed(job), job, "kvm", "software", "kvm", "kvm", "post-copy");
    }

    @Test
    void guest_migratesOnIntelsVmx(@TempDir Path job) throws Exception {
        migrate(new KvmBed(job).onBochs(KvmBed.SKYLAKE), job, "kvm", "kvm");
    }

    private static void migrate(KvmBed bed, Path job, String... accelerators) throws Exception {
        StockGuest stock = StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), line -> {});
        Files.copy(stock.bootFile(), job.resolve("kernel"));
        StockMachine.config(stock, job.resolve("initrd"), KvmGuest.WORK, List.of());

        KvmBed.Result result =
                bed.withAll()
                        .run(
                                "",
                                KvmMigratedGuest.class,
                                "kernel",
                                "initrd",
                                String.join(" ", accelerators));

        System.out.println(result.printed());
        assertThat(result.status()).as(result.printed()).isZero();
        assertThat(result.printed().lines().filter(line -> line.startsWith("migrated to ")))
                .hasSize(accelerators.length - 1);
        KvmGuestTest.checkSteps(result.printed());
        assertThat(result.printed()).contains("cpus 2");
    }
}
