package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.StopOptions;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.e2e.cluster.CountingVm;
import io.queztl.e2e.cluster.TestCluster;
import io.queztl.e2e.support.Queztl;
import io.queztl.limits.Evidence;
import io.queztl.node.DemoCluster;
import io.queztl.node.LocalNode;
import io.queztl.node.Nodes;
import io.queztl.store.vm.IncomingLock;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.testkit.LongTest;
import io.queztl.vmm.migration.MigrationStep;
import java.io.BufferedReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/**
 * Each party of a migration is killed at each step, and the migration is cancelled at each step.
 * The property {@code queztl.test.cases} is a regular expression that selects cases, whose names
 * are PARTY/STEP.
 */
@LongTest
class MigrationKillTest {
    private static final List<String> DAEMON_STEPS =
            List.of(
                    "daemon-checked",
                    "daemon-begun",
                    "daemon-target-created",
                    "daemon-copied",
                    "daemon-prepared",
                    "source-connecting",
                    "target-listening",
                    "target-running",
                    "daemon-concluding",
                    "daemon-concluded");

    /** Cases of a stopped VM have the prefix {@code stopped-} before their step. */
    private static final List<String> STOPPED_STEPS =
            List.of(
                    "daemon-begun",
                    "daemon-copied",
                    "daemon-target-accepted",
                    "daemon-target-settling",
                    "daemon-concluded");

    private static final List<String> BEFORE_TARGET_RUNNER =
            DAEMON_STEPS.subList(0, DAEMON_STEPS.indexOf("daemon-prepared"));

    private static final String STOPPED = "stopped-";

    private enum Party {
        SOURCE_RUNNER,
        TARGET_RUNNER,
        SOURCE_DAEMON,
        TARGET_DAEMON,
        LEADER,
        LINK,
        CLIENT,
        CANCEL;

        String label() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }

        boolean existsAt(String step) {
            return !(isRunner() && step.startsWith(STOPPED))
                    && !(this == TARGET_RUNNER && BEFORE_TARGET_RUNNER.contains(step));
        }

        boolean isRunner() {
            return this == SOURCE_RUNNER || this == TARGET_RUNNER;
        }
    }

    /** A dynamic test's own folder would not outlast it. */
    private final Path folder = Evidence.newFolder();

    private int clusters;
    private @Nullable CountingVm shared;
    private int kills;

    private CountingVm vm() throws Exception {
        if (shared == null) {
            TestCluster cluster = TestCluster.startIn(folder.resolve("" + ++clusters), 3, Map.of());
            shared = new CountingVm(cluster, "count");
            cluster.node(1).done("network", "create", "net");
            CountingVm.run(cluster, "count", 1);
            cluster.node(1).done("network", "connect", "net", "count");
            kills = 0;
        }
        return shared;
    }

    @AfterEach
    void removeCluster() {
        CountingVm vm = shared;
        shared = null;
        if (vm != null) {
            vm.cluster().close();
        }
    }

    @TestFactory
    List<DynamicTest> faultAtAStep_leavesOneWholeCopyThatMigratesAgain() {
        List<String> steps = new ArrayList<>(DAEMON_STEPS);
        Stream.of(MigrationStep.values()).map(MigrationStep::label).forEach(steps::add);
        STOPPED_STEPS.forEach(step -> steps.add(STOPPED + step));
        Pattern selected = Pattern.compile(System.getProperty("queztl.test.cases", ""));
        List<DynamicTest> tests = new ArrayList<>();
        for (Party party : Party.values()) {
            for (String step : steps) {
                String name = party.label() + "/" + step;
                if (selected.matcher(name).find() && party.existsAt(step)) {
                    tests.add(DynamicTest.dynamicTest(name, () -> runIsolated(party, step)));
                }
            }
        }
        return tests;
    }

    /** A failed case may leave anything behind, so the next one gets a new cluster. */
    private void runIsolated(Party party, String step) throws Exception {
        try {
            run(party, step);
        } catch (AssertionError | Exception e) {

            removeCluster();
            throw e;
        }
    }

    private void run(Party party, String label) throws Exception {
        CountingVm vm = vm();
        TestCluster cluster = vm.cluster();
        int source = vm.awaitOneCopy();
        int target = source % 3 + 1;
        int third = target % 3 + 1;
        boolean stopped = label.startsWith(STOPPED);
        boolean postCopy = label.endsWith("post-copy");
        if (stopped) {
            vm.node().stop("count", StopOptions.FORCE);
        }
        long runs = Objects.requireNonNull(vm.stored().run()).number();

        await("a whole cluster").until(() -> isWhole(cluster));
        // The command must outlive the leader, or the test would not know when the migration ends.
        int from = party == Party.LEADER ? source : third;
        Held held = Held.at(vm, label.replace(STOPPED, ""), from, target, postCopy);
        int daemon =
                switch (party) {
                    case SOURCE_DAEMON -> source;
                    case TARGET_DAEMON -> target;
                    case LEADER -> leader(cluster);
                    default -> 0;
                };
        boolean cancelled = false;
        int victim = party == Party.SOURCE_RUNNER ? source : target;
        List<ProcessHandle> killed = party.isRunner() ? runners(vm, victim) : List.of();
        switch (party) {
            case SOURCE_RUNNER, TARGET_RUNNER -> killed.forEach(ProcessHandle::destroyForcibly);
            case SOURCE_DAEMON, TARGET_DAEMON, LEADER -> cluster.killDaemon(daemon);
            case LINK -> killLinks(vm);
            case CLIENT -> held.client.destroyForcibly();
            case CANCEL -> cancelled = cancel(cluster, third, held);
        }
        Queztl.Result result = held.release();
        if (daemon != 0) {
            cluster.node(daemon).done("cluster", "status"); // starts it, unless its link has
        }
        if (party == Party.CLIENT) {
            await("the arrival")
                    .until(() -> vm.copies().get(target) instanceof StoredVm copy && copy.isHere());
        }
        int owner = vm.awaitOneCopy();
        System.out.printf(
                "%s/%s: on the %s, %s; %s%n",
                party.label(),
                label,
                owner == source ? "source" : "target",
                vm.stored().running() ? "running" : "ended",
                result.err().lines().reduce("", (_, last) -> last));

        if (result.status() == 0
                || party == Party.LINK
                || party == Party.CLIENT
                || party == Party.CANCEL && !cancelled) {
            assertThat(owner).as(result.toString()).isEqualTo(target);
        }
        if (cancelled) {
            assertThat(owner).isEqualTo(source);
            assertThat(result.err()).contains("was cancelled");
        }
        boolean ownerKilled = owner == victim && !killed.isEmpty();
        if (stopped || ownerKilled || postCopy && party.isRunner() && !keepsRunning(vm)) {
            if (postCopy && !ownerKilled) {
                assertThat(result.err()).contains("post-copy failed");
                assertThat(result.status()).isEqualTo(4);
            }
            restart(vm, owner);
        } else {
            assertThat(Objects.requireNonNull(vm.stored().run()).number()).isEqualTo(runs);
        }
        vm.verify(kills);
        if (owner == source) {
            await("a whole cluster").until(() -> isWhole(cluster));
            Nodes.of(cluster.home(source))
                    .migrations()
                    .migrate("count", DemoCluster.name(target), MigrationOptions.DEFAULT, _ -> {});
            assertThat(vm.awaitOneCopy()).isEqualTo(target);
        }
    }

    /** Returns whether every node sees a leader and all other nodes. */
    private static boolean isWhole(TestCluster cluster) {
        for (int node = 1; node <= cluster.size(); node++) {
            ClusterStatus status = new LocalNode(cluster.home(node)).cluster().status();
            if (status == null
                    || !status.quorum()
                    || status.leader() == null
                    || !status.nodes().stream().allMatch(NodeInfo::reachable)) {
                return false;
            }
        }
        return true;
    }

    /** After post-copy has lost its source, the guest runs only if it had all its memory. */
    private static boolean keepsRunning(CountingVm vm) throws Exception {
        try {
            vm.awaitProgress();
            return vm.cluster().node(1).run("exec", "count", "sleep", "2").status() == 0;
        } catch (AssertionError e) {
            assertThat(Objects.requireNonNull(vm.stored().run()).outcome())
                    .isEqualTo("post-copy failed");
            return false;
        }
    }

    private void restart(CountingVm vm, int owner) throws Exception {
        await("the end of the runner").until(() -> !vm.stored().running());
        assertThat(Objects.requireNonNull(vm.stored().run()).outcome()).isNotBlank();
        vm.cluster().node(owner).done("start", "count");
        kills++;
    }

    /** A step that holds a lock delays the cancellation, so the step is released after a while. */
    private static boolean cancel(TestCluster cluster, int node, Held held) throws Exception {
        Process cancel =
                cluster.node(node)
                        .builder("migrate", "--cancel", "count")
                        .redirectErrorStream(true)
                        .start();
        if (!cancel.waitFor(10, TimeUnit.SECONDS)) {
            Files.delete(held.step);
        }
        String said = new String(cancel.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (cancel.waitFor() != 0) {
            assertThat(said).containsAnyOf("cannot cancel", "is not migrating");
        }
        return cancel.waitFor() == 0;
    }

    private static List<ProcessHandle> runners(CountingVm vm, int node) {
        StoredVm copy = vm.copies().get(node);
        if (copy == null) {
            return List.of();
        }
        IncomingLock.Holder incoming = IncomingLock.holder(copy);
        return incoming != null
                ? List.of(incoming.process())
                : vm.cluster().processes(node, "").stream()
                        .filter(each -> VmLock.isOpenIn(each, copy))
                        .toList();
    }

    private static int leader(TestCluster cluster) throws Exception {
        ClusterStatus status =
                Objects.requireNonNull(new LocalNode(cluster.home(1)).cluster().status());
        return Integer.parseInt(Objects.requireNonNull(status.leader()).replace("node", ""));
    }

    private static void killLinks(CountingVm vm) throws Exception {
        for (int node : List.of(1, 2, 3)) {
            await("a link").until(() -> !vm.cluster().processes(node, "LinkEntry").isEmpty());
            vm.cluster().processes(node, "LinkEntry").forEach(ProcessHandle::destroyForcibly);
        }
    }

    @Test
    void targetSilentAfterGo_holdsTheSourceUntilTheUserDecides() throws Exception {
        CountingVm vm = vm();
        TestCluster cluster = vm.cluster();
        Held held = Held.at(vm, "target-here", 1, 2, false);
        List<ProcessHandle> frozen = cluster.processes(2, "");
        signal("STOP", frozen);
        try {
            Queztl.Result result = held.release();
            assertThat(result.err())
                    .contains("may already be running on node 'node2'", "--cancel --force count");
            assertThat(result.status()).isEqualTo(14);
            cluster.node(3).refused(14, "--force", "migrate", "--cancel", "count");
            cluster.node(3).done("migrate", "--cancel", "--force", "count");
            vm.verify(0);
        } finally {
            signal("CONT", frozen);
        }
        assertThat(vm.awaitOneCopy()).isEqualTo(1);
        cluster.node(1).done("migrate", "count", "node2");
        vm.verify(0);
    }

    @Test
    void interruptedCommand_cancels() throws Exception {
        CountingVm vm = vm();
        Process client =
                vm.cluster()
                        .node(3)
                        .builder("migrate", "--bandwidth", "2M", "count", "node2")
                        .start();
        try (BufferedReader err = client.errorReader()) {
            assertThat(err.lines().anyMatch(line -> line.contains("count: pre-copy"))).isTrue();
            signal("TERM", List.of(client.toHandle()));
            assertThat(err.lines()).contains("queztl: the migration of VM 'count' was cancelled.");
        }
        assertThat(vm.awaitOneCopy()).isEqualTo(1);
        vm.verify(0);
    }

    private static void signal(String name, List<ProcessHandle> processes) throws Exception {
        for (ProcessHandle each : processes) {
            new ProcessBuilder("sh", "-c", "kill -%s %d".formatted(name, each.pid()))
                    .start()
                    .waitFor();
        }
    }

    /** A migration that waits at a step. */
    private record Held(Path step, Process client, Path errors) {
        static Held at(CountingVm vm, String name, int from, int target, boolean postCopy)
                throws Exception {
            TestCluster cluster = vm.cluster();
            Path reached = cluster.checkpoints().resolve(name + ".reached");
            Files.deleteIfExists(reached);
            Path step = Files.createFile(cluster.checkpoints().resolve(name));
            Path errors = cluster.checkpoints().resolve("errors.txt");
            ProcessBuilder migrate =
                    cluster.node(from).builder("migrate", "count", DemoCluster.name(target));
            if (postCopy) {
                migrate.command().add("--post-copy");
            }
            Process client = migrate.redirectError(errors.toFile()).start();
            // The target may reach its last steps after the command has ended.
            await(name)
                    .until(() ->
                            Files.exists(reached) || !client.isAlive() && client.exitValue() != 0);
            assertThat(reached).as(Files.readString(errors)).exists();
            return new Held(step, client, errors);
        }

        Queztl.Result release() throws Exception {
            Files.deleteIfExists(step);
            assertThat(client.waitFor(3, TimeUnit.MINUTES)).as("the command has ended").isTrue();
            return new Queztl.Result(client.exitValue(), "", Files.readString(errors));
        }
    }
}
