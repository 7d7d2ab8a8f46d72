package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.queztl.api.StopOptions;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.GuestProgram;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.linux.ChildProcesses;
import io.queztl.node.LocalNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A force stop ends VMs whose runners do not answer. */
@Timeout(600)
class ForceStopTest {
    private static final int SIGKILL = 9, SIGSTOP = 19, STOPPED = 7, KILLED = 137;

    @TempDir Path folder = Path.of("");

    private final List<ProcessHandle> processes = new ArrayList<>();

    @AfterEach
    void endProcesses() {
        OwnFolders.endProcesses(folder);
    }

    private OwnFolders cli() {
        return new OwnFolders(folder);
    }

    private LocalNode node() {
        return new LocalNode(new Home(cli().builder().environment()));
    }

    /** Starts a VM, and returns its runner. */
    private ProcessHandle start(String name, String command, String... options) throws Exception {
        List<String> line = new ArrayList<>(List.of("run", "-d", "--name", name, "-m", "256M"));
        line.addAll(List.of(options));
        line.addAll(List.of("--exec", command));
        cli().done(line.toArray(String[]::new));
        long pid = Objects.requireNonNull(node().get(name).pid());
        processes.add(ProcessHandle.of(pid).orElseThrow());
        return processes.getLast();
    }

    private void awaitEndOfProcesses() throws Exception {
        await("the end of the runners and their children")
                .until(() -> processes.stream().allMatch(ForceStopTest::hasEnded));
        assertThat(cli().done("ps", "-q")).isEmpty();
    }

    private static boolean hasEnded(ProcessHandle process) {
        try {
            return Files.readString(Path.of("/proc/" + process.pid() + "/stat")).contains(") Z ");
        } catch (IOException e) {
            return true;
        }
    }

    @Test
    void stoppedRunner_isContinuedAndEndsAsUsual() throws Exception {
        ChildProcesses.signal((int) start("vm", "sleep 9999").pid(), SIGSTOP);
        cli().done("stop", "--force", "vm");
        assertThat(node().await("vm").status()).isEqualTo(STOPPED);
        awaitEndOfProcesses();
    }

    @Test
    @WhenChanged({"base.process", "node", "node.process"})
    void hungRunners_areKilledWithTheirChildren() throws Exception {
        Path holder = GuestProgram.compile("hold-process", folder);
        hold(holder, start("signalled", "sleep 9999"));
        hold(holder, start("transient", "sleep 9999", "--rm"));
        ProcessHandle busy = start("busy", "while :; do :; done");
        if (SoftwareAccelerator.nativeModeProblem() == null) {
            await("sandboxed processes").until(() -> busy.children().count() > 1);
        }
        hold(holder, busy);
        busy.children().forEach(processes::add);

        List<Callable<Object>> stops =
                List.of(
                        () -> cli().done("stop", "--force", "busy"),
                        () -> cli().done("rm", "-f", "transient"),
                        // What Docker's kill calls.
                        () -> node().stop("signalled", StopOptions.signal(SIGKILL, 0)));
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<Object> stop : threads.invokeAll(stops)) {
                stop.get();
            }
        }
        awaitEndOfProcesses();
        assertThat(node().await("busy").status()).isEqualTo(KILLED);
        assertThat(node().await("signalled").status()).isEqualTo(KILLED);
        cli().done("start", "busy");
    }

    private static void hold(Path holder, ProcessHandle runner) throws IOException {
        Process process =
                new ProcessBuilder(holder.toString(), String.valueOf(runner.pid())).start();
        String answer = process.inputReader().readLine();
        assumeFalse("forbidden".equals(answer), "the host does not allow ptrace");
        assertThat(answer).isEqualTo("held");
    }
}
