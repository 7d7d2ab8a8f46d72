package io.queztl.e2e.cluster;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.Home;
import io.queztl.e2e.storage.PostgresImage;
import io.queztl.e2e.support.Tool;
import io.queztl.store.checkpoint.CheckpointStatus;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.testkit.Prerequisites;
import io.queztl.testkit.Soak;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.core.ConditionTimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * PostgreSQL confirms transactions to a client on another host while hosts fail, and none may be
 * missing. The property {@code queztl.test.failovers} says how often its VM fails over.
 */
@Soak
@Tag("leases")
@Timeout(value = 6, unit = TimeUnit.HOURS)
class DatabaseChaosTest {
    private static final String VM = "db";
    private static final int FAILOVERS = Integer.getInteger("queztl.test.failovers", 200);
    private static final String ROOM = "4G";

    private enum Fault {
        POWER_CUT,
        PARTITION,
        /** A power cut while only one holder takes the writes. */
        FULL_HOLDER,
        SOURCE_OF_A_MIGRATION,
        TARGET_OF_A_MIGRATION,
        /** A power cut of a migration's target, just after it has received the guest. */
        HAND_OVER
    }

    private final Random random = new Random(Seeds.seed("DatabaseChaosTest"));
    private final SeparateHosts hosts = new SeparateHosts(FailingCluster.timeScale());
    private final DatabaseClient client = new DatabaseClient(hosts);
    private final List<Path> mounts = new ArrayList<>();

    /** The host that is down or cut off; 0 if none is. */
    private int failed;

    DatabaseChaosTest() throws IOException {}

    @AfterEach
    void tearDown() throws Exception {
        try (hosts) {
            client.close();
        } finally {
            for (Path mount : mounts) {
                // As evidence.
                String copy = "cp -r \"$0\"/vms/.logs \"$0\"-logs || true";
                Tool.run("sh", "-c", copy, mount.toString());
                Tool.run("umount", "--lazy", mount.toString());
            }
        }
    }

    private Path data(int host) {
        return hosts.on(host).folder().resolve("queztl");
    }

    @Test
    void noConfirmedTransactionIsLost() throws Exception {
        Prerequisites.require(
                Files.exists(Tool.find("psql")), "there is no command psql (package postgresql)");
        hosts.setUp();
        hosts.installPackage();
        for (int host = 1; host <= 3; host++) {
            String options = "size=%s,mode=700,uid=%d".formatted(ROOM, SeparateHosts.USER);
            Path mount = Files.createDirectory(data(host));
            Tool.run("mount", "-t", "tmpfs", "-o", options, "tmpfs", mount.toString());
            mounts.add(mount);
        }
        String first = hosts.on(1).folder().toString();
        String image =
                PostgresImage.store(
                        new Home(
                                Map.of(
                                        "HOME",
                                        first,
                                        "XDG_DATA_HOME",
                                        first,
                                        "XDG_CACHE_HOME",
                                        first + "/.cache")));
        Tool.run("chown", "-R", SeparateHosts.USER + ":" + SeparateHosts.USER, first);
        hosts.formCluster();
        hosts.on(1)
                .done(
                        "run",
                        "-d",
                        "--ha",
                        "--name",
                        VM,
                        "--node=n1",
                        "-m",
                        "384M",
                        "-p",
                        "0.0.0.0:5432:5432",
                        image,
                        "sh",
                        "-c",
                        PostgresImage.SERVER);

        List<Fault> faults = new ArrayList<>();
        for (int failovers = 0; failovers < FAILOVERS; ) {
            if (faults.isEmpty()) {
                faults.addAll(List.of(Fault.values()));
                Collections.shuffle(faults, random);
            }
            failovers += strike(faults.removeLast()) ? 1 : 0;
        }
        System.out.printf("none of %d confirmed transactions is missing%n", client.count());
    }

    /** Returns whether the guest has booted anew. */
    private boolean strike(Fault fault) throws Exception {
        int host = awaitCalm();
        int other = (host + random.nextInt(2)) % 3 + 1;
        long runs = runs(host);
        Process migration = null;
        if (fault == Fault.FULL_HOLDER) {
            FileStore store = Files.getFileStore(data(other));
            resize(other, store.getTotalSpace() - store.getUsableSpace() + (64 << 20) + "");
            until("the full holder", () -> status(host).problem() != null);
            awaitRows();
        } else if (fault != Fault.POWER_CUT && fault != Fault.PARTITION) {
            migration =
                    hosts.on(6 - host - other)
                            .builder("migrate", VM, "n" + other)
                            .redirectErrorStream(true)
                            .redirectOutput(hosts.shared("migrate.log").toFile())
                            .start();
            Process started = migration;
            until("the migration", () -> !started.isAlive() || hasReached(other, fault));
        }
        long end =
                System.nanoTime()
                        + TimeUnit.MILLISECONDS.toNanos(
                                random.nextInt(
                                        fault == Fault.HAND_OVER
                                                ? 200
                                                : migration == null ? 1000 : 4000));
        until("the time of the fault", () -> System.nanoTime() - end > 0);

        failed = fault == Fault.TARGET_OF_A_MIGRATION || fault == Fault.HAND_OVER ? other : host;
        boolean transferring =
                migration != null && migration.isAlive() && !hasReached(other, Fault.HAND_OVER);
        long begun = System.nanoTime();
        if (fault == Fault.PARTITION) {
            hosts.connect(failed, false);
        } else {
            hosts.switchOff(failed);
        }
        try {
            until("the VM on a host that is up", () -> !running().isEmpty());
        } catch (ConditionTimeoutException e) {
            throw new AssertionError(fault + ": " + hosts.on(failed % 3 + 1).run("ps", "-a"), e);
        }
        long started = System.nanoTime();
        resize(other, ROOM); // With one host down and another full, flushes would wait.
        awaitRows();
        int now = running().getFirst();
        boolean booted = runs(now) > runs;
        System.out.printf(
                "%s, host %d%s: %s after %.1f s, transactions after %.1f s%n",
                fault,
                failed,
                transferring ? ", during the transfer" : "",
                booted ? "started elsewhere" : "running",
                (started - begun) / 1e9,
                (System.nanoTime() - begun) / 1e9);
        client.verify(now);

        if (fault == Fault.PARTITION) {
            hosts.connect(failed, true);
        }
        hosts.on(failed).done("cluster", "status");
        if (migration != null) {
            migration.destroyForcibly().waitFor();
        }
        failed = 0;
        return booted;
    }

    /**
     * Whether a migration has reached the phase of a fault. An arriving VM is not found by name.
     */
    private boolean hasReached(int target, Fault fault) {
        return VmStore.of(hosts.home(target)).folders().stream()
                .anyMatch(vm -> vm.running() && (fault != Fault.HAND_OVER || vm.isHere()));
    }

    private void resize(int host, String size) throws Exception {
        Tool.run("mount", "-o", "remount,size=" + size, data(host).toString());
    }

    /** Waits until one host has the VM and both others follow it, and returns that host. */
    private int awaitCalm() throws Exception {
        Instant now = Instant.now();
        until(
                "one copy of the VM, with two holders",
                () ->
                        Stream.of(1, 2, 3)
                                                .mapToInt(host ->
                                                        VmStore.of(hosts.home(host))
                                                                .folders()
                                                                .size())
                                                .sum()
                                        == 1
                                && running().size() == 1
                                && status(running().getFirst()) instanceof CheckpointStatus status
                                && status.synchronous()
                                && status.problem() == null
                                && status.nodes().size() == 2
                                && requireNonNull(status.taken()).isAfter(now));
        for (int host = 1; host <= 3; host++) {
            AsideStore aside = AsideStore.of(hosts.home(host));
            for (AsideStore.Copy copy : aside.list()) {
                hosts.on(host).done("cluster", "aside", "rm", copy.id());
            }
        }
        awaitRows();
        return running().getFirst();
    }

    private void awaitRows() throws Exception {
        long before = client.count();
        until("further transactions", () -> client.count() > before + 20 && running().size() == 1);
    }

    private StoredVm stored(int host) {
        return VmStore.of(hosts.home(host)).get(VM);
    }

    private long runs(int host) {
        return requireNonNull(stored(host).run()).number();
    }

    private CheckpointStatus status(int host) {
        return requireNonNullElse(
                CheckpointStatus.read(stored(host)),
                new CheckpointStatus(null, List.of(), null, false));
    }

    private List<Integer> running() {
        return Stream.of(1, 2, 3)
                .filter(host ->
                        host != failed
                                && VmStore.of(hosts.home(host)).find(VM) instanceof StoredVm vm
                                && FailingCluster.hasStarted(vm))
                .toList();
    }

    /** Keeps the client connected until a condition holds. */
    private void until(String what, Callable<Boolean> condition) {
        await(what)
                .until(() -> {
                    for (int host : running()) {
                        client.follow(host, failed);
                    }
                    return condition.call();
                });
    }
}
