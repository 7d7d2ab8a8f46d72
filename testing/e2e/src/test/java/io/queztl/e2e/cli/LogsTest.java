package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.Home;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.ThroughLauncher;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.LogMessages;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Warnings and debug lines, through the launcher. */
@Timeout(600)
@ThroughLauncher
class LogsTest extends OwnFoldersFixture {
    private static final String TIME = "[-0-9]{10}T[:.0-9]{12}Z ";

    private Queztl.Result runWith(List<String> javaOptions, String... before) throws Exception {
        String kernel = TinyKernel.POWER_OFF.write(folder).toString();
        return new OwnFolders(folder, Queztl.LAUNCHER.command(javaOptions, before))
                .run("--kernel", kernel, "-m", "4M");
    }

    @Test
    void debugOption_describesTheStart_withoutJavaUtilLogging() throws Exception {
        // java.util.logging prints an error about this class when it is loaded.
        Queztl.Result result =
                runWith(List.of("-Djava.util.logging.manager=Missing"), "run", "--debug");

        assertThat(result.status()).isZero();
        assertThat(result.out()).isEmpty();
        assertThat(result.err())
                .contains("comes from ColdBootSource", "accelerator: ", "BootCache: not used");
        assertThat(result.err().lines()).allMatch(line -> line.matches(TIME + "DEBUG .*"));
    }

    @Test
    void configurationOfJavaUtilLogging_receivesDebugLines() throws Exception {
        Path file =
                Files.write(
                        folder.resolve("logging.properties"),
                        List.of(
                                "handlers=java.util.logging.ConsoleHandler",
                                "java.util.logging.ConsoleHandler.level=ALL",
                                "io.queztl.level=FINE"));

        assertThat(runWith(List.of("-Djava.util.logging.config.file=" + file), "run").err())
                .contains("FINE: the VM comes from")
                .doesNotContain(" DEBUG ");
    }

    @Test
    void backgroundVm_logsWithTimes_andItsWarningsReachInspectAndEvents() throws Exception {
        String kernel = TinyKernel.PRINT_AND_HALT.write(folder).toString();
        Queztl.Result start =
                own.run("--debug", "run", "-d", "--name", "web", "--kernel", kernel, "-m", "4M");
        assertThat(start.out()).isEqualTo("web\n");
        assertThat(start.err()).contains("Launcher: starting a runner", "VmRunner: the VM comes");

        StoredVm vm =
                new LocalNode(new Home(Map.copyOf(own.builder().environment()))).store().get("web");
        for (String file : List.of("vm.json", "run.json")) {
            Files.delete(vm.folder().resolve(file));
            Files.createDirectories(vm.folder().resolve(file).resolve("inside"));
        }
        Queztl.Result stop = own.run("stop", "--force", "web");

        assertThat(stop.status()).isZero();
        assertThat(stop.err())
                .startsWith("queztl: warning: VM 'web': cannot record the stop")
                .hasLineCount(1);
        String ofRunner = "VM 'web': cannot record its end";
        assertThat(vm.log())
                .content()
                .containsPattern(TIME + "DEBUG VmRunner")
                .containsPattern(TIME + "WARNING queztl: " + ofRunner);
        assertThat(own.done("inspect", "web")).contains("\"warnings\"", ofRunner);
        assertThat(own.done("events", "--no-follow")).contains("warning web  " + ofRunner);
    }

    @Test
    void guestThatReportsALockup_isReportedWithTheStateOfItsVcpus() throws Exception {
        // mov dx, 0x3f8; for each character: mov al, ...; out dx, al; then: jmp $
        StringBuilder code = new StringBuilder("66baf803");
        "BUG: soft lockup - CPU#0 stuck\n"
                .repeat(2)
                .chars()
                .forEach(c -> code.append("b0%02xee".formatted(c)));
        Path kernel =
                TinyKernel.write(folder.resolve("kernel"), HexFormat.of().parseHex(code + "ebfe"));
        own.done("run", "-d", "--name=stuck", "--kernel=" + kernel, "-m", "4M", "-c", "2");
        Path log = VmStore.of(new Home(Map.copyOf(own.builder().environment()))).get("stuck").log();

        await("the last vCPU").until(() -> LogMessages.last(log, 1 << 16).contains("cpu1 APIC"));

        assertThat(LogMessages.last(log, 1 << 16))
                .as("what a bug report has")
                .containsOnlyOnce("the guest has locked up: its kernel reports a soft lockup")
                .containsPattern("cpu0 thread: .*java")
                .containsPattern("cpu0 ....:00000000001000.* rdx=3f8 ")
                .containsPattern("cpu0 code: .* <..> ")
                .containsPattern("cpu1 .*waitForSipi=true")
                .contains("cpu0 APIC: pending [], in service []");
        assertThat(own.done("inspect", "stuck")).contains("has locked up");
    }

    @Test
    void daemonOfACommand_inheritsDebug_andRotatesItsLog() throws Exception {
        Path log =
                VmStore.of(new Home(Map.copyOf(own.builder().environment())))
                        .logs()
                        .resolve("daemon.log");
        Files.writeString(log, "earlier\n".repeat(1_100_000));

        own.done("docker", "--debug");

        assertThat(Path.of(log + ".1")).content().startsWith("earlier\n");
        assertThat(Files.readAllLines(log))
                .allMatch(line -> line.matches(TIME + "(DEBUG|INFO) .*"))
                .anyMatch(line -> line.contains("DEBUG Daemon: "));
    }
}
