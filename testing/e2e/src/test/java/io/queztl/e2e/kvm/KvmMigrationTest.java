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
        StockGuest stock = StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), line -> {});
        Files.copy(stock.kernel(), job.resolve("kernel"));
        StockMachine.config(stock, job.resolve("initrd"), KvmGuest.WORK, List.of());

        KvmBed.Result result =
                new KvmBed(job)
                        .withAll()
                        .run(
                                "",
                                KvmMigratedGuest.class,
                                "kernel",
                                "initrd",
                                "kvm",
                                "software",
                                "kvm",
                                "kvm",
                                "post-copy");

        System.out.println(result.printed());
        assertThat(result.status()).as(result.printed()).isZero();
        assertThat(result.printed().lines().filter(line -> line.startsWith("migrated to ")))
                .hasSize(4);
        KvmGuestTest.checkSteps(result.printed());
        assertThat(result.printed()).contains("cpus 2");
    }
}
