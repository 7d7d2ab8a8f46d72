package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.Tool;
import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.RbdName;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.testkit.Soak;
import io.queztl.testkit.TestCeph;
import io.queztl.testkit.random.Seeds;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * A guest writes numbered, synced records while its host is killed, frozen or cut off from the
 * other hosts, at random. The property {@code queztl.test.faults} says how often.
 */
@Soak
@Tag("leases")
class FailoverChaosTest {
    private static final String VM = "writer";
    private static final int FAULTS = Integer.getInteger("queztl.test.faults", 30);

    private static final int INTERVAL_SECONDS = 3;

    private enum Fault {
        KILL,
        FREEZE,
        PARTITION
    }

    private final long seed = Seeds.seed("FailoverChaosTest");
    private final Random random = new Random(seed);
    private final RecordDisk records = new RecordDisk();

    @AutoClose private final SeparateHosts hosts = new SeparateHosts(FailingCluster.timeScale());

    FailoverChaosTest() throws IOException {}

    @Test
    void onRbd_noAcknowledgedRecordIsLost_andNoTwoBootsWriteAtOnce() throws Exception {
        hosts.setUp();
        try (TestCeph ceph = TestCeph.start(hosts.shared("ceph"))) {
            Ceph client = new Ceph(Map.of());
            RbdName image = RbdName.parse(ceph.location("records"));
            client.create(image, RecordDisk.BYTES);
            Tool.run("chmod", "-R", "a+rX", hosts.shared("ceph").toString());
            // A host that is cut off still reaches Ceph, which is the dangerous case.
            hosts.relay(
                    Pattern.compile("127\\.0\\.0\\.1:(\\d+)")
                            .matcher(
                                    Files.readString(ceph.conf()) + ceph.run("ceph", "osd", "dump"))
                            .results()
                            .map(port -> port.group(1))
                            .collect(Collectors.toSet()));
            endure(image.toString());
            Set<RecordDisk.Entry> written = Set.copyOf(RecordDisk.read(client.open(image, true)));
            assertNoneLost(written);
        }
    }

    @Test
    void onALocalDisk_noAcknowledgedRecordIsLost() throws Exception {
        hosts.setUp();
        Path file = hosts.on(1).folder().resolve("records.raw");
        Images.createRaw(file, RecordDisk.BYTES);
        Tool.run("chown", SeparateHosts.USER + "", file.toString());
        int host = endure(file.toString());
        StoredVm vm = Objects.requireNonNull(stored(host));
        String location =
                StoredDefinition.read(vm, hosts.home(host))
                        .spec()
                        .devices(DiskConfig.class)
                        .getFirst()
                        .location();
        Set<RecordDisk.Entry> written =
                Set.copyOf(
                        RecordDisk.read(
                                Images.open(
                                        vm.metadata().folder().resolve(location),
                                        ImageFormat.RAW,
                                        new ImageOptions(true, false))));
        assertNoneLost(written);
    }

    private void assertNoneLost(Set<RecordDisk.Entry> written) {
        assertThat(records.acknowledged().keySet().stream().filter(each -> !written.contains(each)))
                .as("the lost records of seed %d", seed)
                .isEmpty();
        System.out.printf(
                "all %d acknowledged records are on the disk%n", records.acknowledged().size());
    }

    /** Runs the guest through all faults, stops it, and returns its last host. */
    private int endure(String disk) throws Exception {

        hosts.formCluster();
        hosts.on(1).done("cluster", "config", "checkpoint-interval", INTERVAL_SECONDS + "");
        hosts.on(1)
                .done(
                        "run",
                        "-d",
                        "--ha",
                        "--name",
                        VM,
                        "-m",
                        "128M",
                        "--disk",
                        disk,
                        "--exec",
                        RecordDisk.SCRIPT);
        List<Fault> faults = new ArrayList<>();
        for (int round = 0; round < FAULTS; round++) {
            if (faults.isEmpty()) {
                faults.addAll(List.of(Fault.values()));
                Collections.shuffle(faults, random);
            }
            // The first of each kind lasts until the VM runs elsewhere.
            strike(faults.removeLast(), round >= Fault.values().length && random.nextInt(4) == 0);
        }
        int host = awaitCalm();
        hosts.on(host).done("stop", "--force", VM);
        readLogs();
        // An old boot may have acknowledged more after its host had returned.
        for (int each = 1; each <= 3; each++) {
            for (AsideStore.Copy copy : AsideStore.of(hosts.home(each)).list()) {
                records.readLog(copy.folder().resolve("vm/log"));
            }
        }
        return host;
    }

    /**
     * @param brief whether the fault ends at about the time of the failover, or before it
     */
    private void strike(Fault fault, boolean brief) throws Exception {
        int host = awaitCalm();
        awaitProtection(host);
        pause(random.nextInt(1000));
        Set<String> boots = records.boots();
        List<ProcessHandle> processes = hosts.processes(host);
        long begun = System.nanoTime();
        switch (fault) {
            case KILL -> FailingCluster.signal("KILL", processes);
            case FREEZE -> FailingCluster.signal("STOP", processes);
            case PARTITION -> hosts.connect(host, false);
        }
        if (brief) {
            pause(random.nextInt(1000, 11_000));
            System.out.printf(
                    "%s of host %d for %.1f s%n", fault, host, (System.nanoTime() - begun) / 1e9);
        } else {
            readUntil(
                    "the VM on another host",
                    () -> holders().stream().anyMatch(other -> other != host && runs(other)));
            long started = System.nanoTime();
            readUntil("a record of the next boot", () -> !boots.containsAll(records.boots()));
            System.out.printf(
                    "%s of host %d: started elsewhere after %.1f s, first record after %.1f s%n",
                    fault, host, (started - begun) / 1e9, (System.nanoTime() - begun) / 1e9);
        }
        switch (fault) {
            case KILL -> hosts.on(host).done("cluster", "status");
            case FREEZE -> FailingCluster.signal("CONT", processes);
            case PARTITION -> hosts.connect(host, true);
        }
    }

    /** Waits until one host has the VM, and its guest writes; returns that host. */
    private int awaitCalm() throws Exception {
        readUntil("one copy of the VM", () -> holders().size() == 1 && runs(holders().getFirst()));
        int before = records.acknowledged().size();
        readUntil("further records", () -> records.acknowledged().size() > before + 10);
        return holders().size() == 1 && runs(holders().getFirst())
                ? holders().getFirst()
                : awaitCalm();
    }

    /** Waits for a checkpoint of the present boot on both other hosts. */
    private void awaitProtection(int host) throws Exception {
        Instant now = Instant.now();

        await("a checkpoint")
                .until(
                        () -> checkpoint(host),
                        checkpoint ->
                                checkpoint.path("nodes").size() == 2
                                        && Instant.parse(checkpoint.path("taken").asString())
                                                .isAfter(now));
    }

    private JsonNode checkpoint(int host) throws Exception {
        FutureTask<String> list = new FutureTask<>(() -> hosts.on(host).done("ps", "-a", "--json"));
        Thread.ofVirtual().start(list);
        readUntil("the list of VMs", list::isDone);
        return JsonMapper.builder().build().readTree(list.get()).path(0).path("checkpoint");
    }

    private @Nullable StoredVm stored(int host) {
        return VmStore.of(hosts.home(host)).find(VM);
    }

    private List<Integer> holders() {
        return Stream.of(1, 2, 3).filter(host -> stored(host) != null).toList();
    }

    private boolean runs(int host) {
        return stored(host) instanceof StoredVm vm && FailingCluster.hasStarted(vm);
    }

    private void readLogs() throws IOException {
        for (int host = 1; host <= 3; host++) {
            if (stored(host) instanceof StoredVm vm) {
                records.readLog(vm.log());
            }
        }
    }

    private void pause(long millis) throws Exception {
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        readUntil("the end of a pause", () -> System.nanoTime() - end > 0);
    }

    /** Notes acknowledgements as they appear, until a condition holds. */
    private void readUntil(String what, BooleanSupplier condition) throws Exception {
        await(what)
                .until(() -> {
                    readLogs();
                    return condition.getAsBoolean();
                });
    }
}
