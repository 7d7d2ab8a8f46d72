package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.Tool;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.testkit.LongTest;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A guest writes synced records to a local disk while an operator reboots all hosts. */
@LongTest
@Tag("leases")
class MaintenanceTest {
    private static final String VM = "writer";

    /** Longer than the leader waits for a silent node, except after a cold start. */
    private static final Duration LATE =
            Duration.ofSeconds(Math.round(14 * Double.parseDouble(FailingCluster.timeScale())));

    private final RecordDisk records = new RecordDisk();
    @AutoClose private final SeparateHosts hosts = new SeparateHosts(FailingCluster.timeScale());

    MaintenanceTest() throws IOException {}

    @Test
    void drainsRebootsAndAColdStart_loseNoAcknowledgedRecord() throws Exception {
        startWriter();
        for (int host = 1; host <= 3; host++) {
            hosts.on(host).done("cluster", "drain", "n" + host);
            assertThat(awaitRecords()).isNotEqualTo(host);
            hosts.on(host).done("host", "stop");
            hosts.switchOff(host);
            awaitRecords();
            hosts.on(host).done("cluster", "drain", "--undo", "n" + host);
        }
        assertThat(records.boots()).as("the guest's boots").hasSize(1);

        int owner = awaitRecords();
        hosts.on(2).done("cluster", "shutdown");
        for (int host = 1; host <= 3; host++) {
            hosts.switchOff(host);
        }
        for (int host : List.of(3, 2, 1)) {
            if (host != owner) {
                hosts.on(host).run("cluster", "status");
            }
        }
        Thread.sleep(LATE);
        hosts.on(owner).done("cluster", "status");
        readUntil("the guest's second boot", () -> records.boots().size() == 2);
        assertThat(awaitRecords()).isEqualTo(owner);

        hosts.on(owner).done("stop", "--force", VM);
        readLogs();
        Set<RecordDisk.Entry> written = written(owner);
        assertThat(records.acknowledged().keySet()).allMatch(written::contains);
        for (int host = 1; host <= 3; host++) {
            assertThat(AsideStore.of(hosts.home(host)).list()).isEmpty();
        }
        System.out.printf(
                "all %d acknowledged records are on the disk%n", records.acknowledged().size());
    }

    private void startWriter() throws Exception {
        hosts.setUp();
        hosts.formCluster();
        Path file = hosts.on(1).folder().resolve("records.raw");
        Images.createRaw(file, RecordDisk.BYTES);
        Tool.run("chown", SeparateHosts.USER + "", file.toString());
        hosts.on(1)
                .done(
                        "run",
                        "-d",
                        "--ha",
                        "--name=" + VM,
                        "--memory=128M",
                        "--disk=" + file,
                        "--exec",
                        RecordDisk.SCRIPT);
        assertThat(awaitRecords()).isEqualTo(1);
    }

    private Set<RecordDisk.Entry> written(int host) throws IOException {
        StoredVm vm = Objects.requireNonNull(stored(host));
        DiskConfig disk =
                StoredDefinition.read(vm, hosts.home(host))
                        .spec()
                        .devices(DiskConfig.class)
                        .getFirst();
        Path file = vm.metadata().folder().resolve(disk.location());
        return Set.copyOf(
                RecordDisk.read(Images.open(file, ImageFormat.RAW, new ImageOptions(true, false))));
    }

    /** Waits until one host has the VM and its guest acknowledges records; returns that host. */
    private int awaitRecords() throws Exception {
        readUntil("one copy of the VM", () -> holders().size() == 1);
        int before = records.acknowledged().size();
        readUntil("further records", () -> records.acknowledged().size() > before + 10);
        return holders().getFirst();
    }

    private @Nullable StoredVm stored(int host) {
        return VmStore.of(hosts.home(host)).find(VM);
    }

    private List<Integer> holders() {
        return Stream.of(1, 2, 3).filter(host -> stored(host) != null).toList();
    }

    private void readLogs() throws IOException {
        for (int host = 1; host <= 3; host++) {
            if (stored(host) instanceof StoredVm vm) {
                records.readLog(vm.log());
            }
        }
    }

    /** Notes acknowledgements as they appear, until a condition holds. */
    private void readUntil(String what, Callable<Boolean> condition) {
        await(what)
                .until(() -> {
                    readLogs();
                    return condition.call();
                });
    }
}
