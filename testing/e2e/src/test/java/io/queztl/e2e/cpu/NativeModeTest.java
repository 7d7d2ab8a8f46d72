package io.queztl.e2e.cpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.process.ProcessText;
import io.queztl.e2e.support.GuestProgram;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.linux.ChildProcesses;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Soak;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** User code of real guests in sandboxed processes, through the launcher. */
@Timeout(1800)
class NativeModeTest extends OwnFoldersFixture {
    private static final String PROPERTY = "queztl.cpu.native";
    private static final int CHECKS = 19;
    private static final int SECCOMP = 317, SIGSTOP = 19;

    private OwnFolders cli(String mode, String... prefix) {
        List<String> launcher = new ArrayList<>(List.of(prefix));
        // So the patched copies are tested on hosts without protection keys too.
        String copies = "-Dqueztl.cpu.copies=" + mode.equals("polled");
        launcher.addAll(Queztl.LAUNCHER.command(List.of("-D" + PROPERTY + "=" + mode, copies)));
        return new OwnFolders(folder, launcher);
    }

    /** Starts the VM "vm", with the two programs in its /tmp. */
    private void start(OwnFolders cli, String command) throws Exception {
        cli.done(
                "run", "-d", "--name", "vm", "-c", "2", "-m", "256M", "--agent", "--exec", command);
        for (String program : List.of("native-checks", "native-hostile")) {
            own.done("cp", GuestProgram.compile(program, folder).toString(), "vm:/tmp/");
        }
    }

    private static void assertAllChecksPass(String output) {
        assertThat(output.lines().map(String::strip))
                .hasSize(CHECKS)
                .allMatch(line -> line.startsWith("ok "));
    }

    private long counter(String vm, String name) throws Exception {
        Matcher value =
                Pattern.compile("\"" + name + "\":(\\d+)")
                        .matcher(own.done("stats", "--json", vm).replaceAll("\\s", ""));
        assertThat(value.find()).isTrue();
        return Long.parseLong(value.group(1));
    }

    private List<ProcessHandle> sandboxedProcesses() {
        return ProcessHandle.allProcesses()
                .filter(each ->
                        folder.toString()
                                .equals(ProcessText.environment(each).get("XDG_RUNTIME_DIR")))
                .flatMap(ProcessHandle::children)
                .filter(child -> status(child).contains("queztl-native"))
                .toList();
    }

    private static String status(ProcessHandle process) {
        try {
            return Files.readString(Path.of("/proc/" + process.pid() + "/status"));
        } catch (IOException e) {
            return ""; // it has ended
        }
    }

    @Test
    void forcedFromTheFirstStretch_isExactAndConfinesHostilePrograms() throws Exception {
        hostileAndFriendly(47);
    }

    @Test
    void withDefaultSettings_programsReadTheirCodeUnchanged() throws Exception {
        Queztl.requireNativeMode();
        String output =
                cli("always")
                        .done(
                                "run",
                                "--disk",
                                GuestProgram.compile("native-checks", folder) + ",format=raw,ro",
                                "--exec",
                                GuestProgram.install("native-checks")
                                        + "/tmp/native-checks intact");
        assertThat(output.lines()).hasSize(CHECKS + 1).allMatch(line -> line.startsWith("ok "));
    }

    @LongTest
    @Test
    void everyAddressAndSystemCallOfTheStub_harmsOnlyTheCaller() throws Exception {
        hostileAndFriendly(1);
    }

    /** A lost kick shows only where the vCPU's thread is preempted, so a quiet host gets load. */
    @Soak
    @Test
    @Timeout(7200)
    void hostileProgram200TimesOnABusyHost_neverFreezesTheVm() throws Exception {
        Queztl.requireNativeMode();
        OwnFolders cli = cli("always");
        start(cli, "sleep 9999");
        List<Process> load = new ArrayList<>();
        try {
            double busy = ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage();
            while (busy + load.size() < 2 * Runtime.getRuntime().availableProcessors()) {
                load.add(cli.builder().command("sh", "-c", "while :; do :; done").start());
            }
            for (int rounds = 5; rounds <= 200; rounds += 5) {
                hostileBesideChecks(47, 5);
                System.out.println(rounds + " of 200 rounds have passed");
            }
        } finally {
            load.forEach(Process::destroyForcibly);
        }
    }

    private void hostileBesideChecks(int step, int rounds) throws Exception {
        String round =
                "/tmp/native-checks >/tmp/out & /tmp/native-hostile %d; wait; cat /tmp/out; echo;"
                        .formatted(step);
        String outputs = own.done("exec", "vm", "sh", "-c", round.repeat(rounds));
        assertThat(outputs.split("\n\n", 0))
                .hasSize(rounds)
                .allSatisfy(output -> {
                    assertThat(output).startsWith("0 breaches in ");
                    assertAllChecksPass(output.substring(output.indexOf('\n') + 1));
                });
    }

    private void hostileAndFriendly(int step) throws Exception {
        Queztl.requireNativeMode();
        OwnFolders cli = cli("polled");
        start(cli, "sleep 9999");
        hostileBesideChecks(step, 1);
        assertThat(counter("vm", "stretches")).isPositive();

        List<ProcessHandle> processes = sandboxedProcesses();
        assertThat(processes)
                .isNotEmpty()
                .allMatch(each -> status(each).contains("NoNewPrivs:\t1"));
        // Processes that stop answering, and that vanish, while the guest is idle.
        processes.forEach(each -> ChildProcesses.signal((int) each.pid(), SIGSTOP));
        assertThat(own.done("exec", "vm", "echo", "stopped")).isEqualTo("stopped\n");
        sandboxedProcesses().forEach(ProcessHandle::destroyForcibly);
        assertAllChecksPass(own.done("exec", "vm", "/tmp/native-checks"));

        List<ProcessHandle> last = sandboxedProcesses();
        OwnFolders.endProcesses(folder);
        await("the end of the sandboxes")
                .until(() -> last.stream().allMatch(NativeModeTest::hasEnded));
    }

    private static boolean hasEnded(ProcessHandle process) {
        return !status(process).matches("(?s).*State:\\s+[^ZX\\s].*");
    }

    @Test
    void computingGuest_goesNativeByItselfBeforeAndAfterASnapshot() throws Exception {
        Queztl.requireNativeMode();
        OwnFolders cli = cli("auto");
        start(
                cli,
                "until [ -e /tmp/native-hostile ]; do sleep 0.1; done; /tmp/native-checks count");
        awaitNativeRounds("vm");
        stopAndContinueTheRunner();
        own.done("snapshot", "vm", "busy");
        awaitNativeRounds("vm");
        own.done("stop", "--force", "vm");
        cli.done("restore", "-d", "--name", "restored", "busy");
        awaitNativeRounds("restored");
        assertThat(counter("restored", "stored")).as("regions from the first VM").isPositive();
    }

    /** A program that never enters its kernel stops with the runner, and all resume with it. */
    private void stopAndContinueTheRunner() throws Exception {
        own.done(
                "exec",
                "vm",
                "sh",
                "-c",
                "(while :; do :; done) >/dev/null 2>&1 & echo $! >/tmp/pid");
        int runner = (int) sandboxedProcesses().getFirst().parent().orElseThrow().pid();
        for (int round = 0; round < 4; round++) {
            ChildProcesses.signal(runner, SIGSTOP);
            try {
                await("idle sandboxes")
                        .until(() -> {
                            long before = sandboxNanos();
                            Thread.sleep(300);
                            return sandboxNanos() == before;
                        });
            } finally {
                ChildProcesses.signal(runner, ChildProcesses.SIGCONT);
            }
            Thread.sleep(100);
        }
        own.done("exec", "vm", "sh", "-c", "kill $(cat /tmp/pid)");
        awaitNativeRounds("vm");
    }

    private long sandboxNanos() {
        return sandboxedProcesses().stream()
                .mapToLong(each -> ChildProcesses.cpuNanos((int) each.pid()))
                .sum();
    }

    /** Waits until the guest has run natively for some of its checked rounds. */
    private void awaitNativeRounds(String vm) throws Exception {
        long stretches = counter(vm, "stretches");
        await("native stretches").until(() -> counter(vm, "stretches") > stretches + 50);
        long rounds = own.done("logs", vm).lines().count();
        await("more rounds")
                .until(() -> {
                    String log = own.done("logs", vm);
                    assertThat(log).doesNotContain("FAILED");
                    return log.lines().count() > rounds + 1;
                });
    }

    @Test
    void hostThatHoldsTheSeccompListener_runsConfinedGuests_andDoctorNamesWsl2() throws Exception {
        OwnFolders cli =
                cli(
                        "auto",
                        "env",
                        "QUEZTL_CONFINE=strict",
                        GuestProgram.compile("without-call", folder).toString(),
                        "listener");
        assertThat(cli.run("run", "--exec", "echo ok")).isEqualTo(new Queztl.Result(0, "ok\n", ""));
        assertThat(cli.run("doctor").out()).containsPattern("native mode .*not available.*WSL2");
    }

    @LongTest
    @Test
    void hostThatForbidsIt_runsTheSameProgramsAndDoctorSaysSo() throws Exception {
        OwnFolders cli =
                cli(
                        "auto",
                        GuestProgram.compile("without-call", folder).toString(),
                        String.valueOf(SECCOMP));

        Path program = GuestProgram.compile("native-checks", folder);
        Queztl.Result result =
                cli.run(
                        "run",
                        "-c",
                        "2",
                        "--stats=json",
                        "--disk",
                        program + ",format=raw,ro",
                        "--exec",
                        GuestProgram.install("native-checks") + "/tmp/native-checks");
        assertAllChecksPass(result.out());
        assertThat(result.err()).contains("\"native\":{\"stretches\":0,").hasLineCount(1);
        assertThat(cli.run("doctor").out()).containsPattern("native mode .*not available.*seccomp");
    }
}
