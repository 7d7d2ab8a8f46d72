package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.VmEvent;
import io.queztl.api.control.Operation;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.node.Launcher;
import io.queztl.node.LocalNode;
import io.queztl.node.StartQueue;
import io.queztl.node.Supervision;
import io.queztl.node.migration.MigrationEndpoint;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;

/** One Home of a test that migrates VMs without a cluster: its commands, node and checkpoints. */
public final class MigrationHost {

    public final OwnFolders cli;
    public final LocalNode node;
    final MigrationEndpoint endpoint;
    private final Path checkpoints;

    MigrationHost(Path folder) throws IOException {
        checkpoints = Files.createDirectories(folder.resolve("checkpoints"));
        List<String> launcher = Queztl.command();
        launcher.add(1, "QUEZTL_FAILPOINTS=" + checkpoints);
        cli = new OwnFolders(folder, launcher);
        Map<String, String> environment = new HashMap<>(cli.builder().environment());
        environment.put("QUEZTL_FAILPOINTS", checkpoints.toString());
        Home home = new Home(environment);
        node = new LocalNode(home, new Launcher(home), StartQueue.unlimited(), Supervision.NONE);
        endpoint = new MigrationEndpoint(home);
    }

    /** Waits for a condition. */
    public static void await(String what, Callable<Boolean> condition) {
        Awaitility.await(what).until(condition);
    }

    /** Makes this host's runners wait at a step. */
    void hold(String step) throws IOException {
        Files.createFile(checkpoints.resolve(step));
    }

    /** Waits for the runner that has reached a step. */
    ProcessHandle reached(String step) throws Exception {
        Path file = checkpoints.resolve(step + ".reached");
        Awaitility.await(step).until(() -> Files.exists(file));
        return ProcessHandle.of(Long.parseLong(Files.readString(file))).orElseThrow();
    }

    /** The same, but fails with the errors of a command that ends first. */
    ProcessHandle reached(String step, Process command) throws Exception {
        Awaitility.await(step)
                .until(() ->
                        !command.isAlive() || Files.exists(checkpoints.resolve(step + ".reached")));
        if (!command.isAlive()) {
            throw new AssertionError(
                    "the command ended before %s: %s"
                            .formatted(step, command.errorReader().readAllAsString()));
        }
        return reached(step);
    }

    void release(String step) throws IOException {
        Files.deleteIfExists(checkpoints.resolve(step + ".reached"));
        Files.delete(checkpoints.resolve(step));
    }

    /** Runs a script that must succeed in a guest, and returns its output. */
    public String exec(String vm, String script) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int status = node.exec(vm, Operation.Exec.script(script), null, out, out);
        assertThat(status).as("%s: %s", script, out).isZero();
        return out.toString(StandardCharsets.UTF_8);
    }

    /** Returns the names of a VM's events. */
    List<String> events(String id) throws Exception {
        List<VmEvent> events = new ArrayList<>();
        node.watch(Instant.EPOCH, events::add, () -> false);
        return events.stream().filter(event -> event.id().equals(id)).map(VmEvent::event).toList();
    }

    /** Checks that a guest that prints 1, 2, 3 and so on still does, and that its log has all. */
    void assertCounting(String vm) throws Exception {
        Path log = node.store().get(vm).log();
        long before = Files.size(log);
        Awaitility.await("more output").until(() -> Files.size(log) > before + 10);
        assertCounted(Files.readString(log));
    }

    /** Checks that the complete lines are 1, 2, 3 and so on. */
    static void assertCounted(String output) {
        List<String> lines = output.substring(0, output.lastIndexOf('\n')).lines().toList();
        assertThat(lines)
                .isEqualTo(
                        IntStream.rangeClosed(1, lines.size()).mapToObj(String::valueOf).toList());
    }

    void endProcesses() {
        OwnFolders.endProcesses(cli.folder());
    }
}
