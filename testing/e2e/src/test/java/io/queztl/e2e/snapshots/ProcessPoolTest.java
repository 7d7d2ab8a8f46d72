package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.cli.Main;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * {@code queztl pool --any}, and the program by which the script {@code queztl} hands a command
 * line over before there is a Java.
 */
@Timeout(600)
@EnabledOnOs(value = OS.LINUX, architectures = "amd64")
class ProcessPoolTest {
    @TempDir private Path folder = Path.of("");

    private OwnFolders own = new OwnFolders(Path.of(""));
    private Path script = Path.of("");

    @BeforeEach
    void start() throws Exception {
        // The launcher would name itself as the script; this one shows what comes back to it.
        own = new OwnFolders(folder, Queztl.java(Main.class));
        script =
                Files.writeString(
                        folder.resolve("script"), "#!/bin/sh\necho \"$QUEZTL_ASKED $*\"\n");
        Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
    }

    @AfterEach
    void end() throws Exception {
        own.done("pool", "rm", "--any");
        own.stopAll();
    }

    private void pool() throws Exception {
        ProcessBuilder pool = own.builder("pool", "--any");
        pool.command().add(1, "-Dqueztl.script=" + script);
        Process process = pool.redirectErrorStream(true).start();
        process.getOutputStream().close();
        try (InputStream said = process.getInputStream()) {
            String text = new String(said.readAllBytes(), StandardCharsets.UTF_8);
            assertThat(process.waitFor()).as(text).isZero();
        }
    }

    private ProcessBuilder typed(String... words) {
        Path program =
                Path.of("../../frontends/cli/src/main/client/client").toAbsolutePath().normalize();
        List<String> line = new ArrayList<>(List.of(program.toString(), script.toString()));
        line.addAll(List.of(words));
        ProcessBuilder builder = own.builder().command(line);
        return builder.redirectErrorStream(true);
    }

    private static String end(Process process, int status) throws Exception {
        try (InputStream out = process.getInputStream()) {
            String text = new String(out.readAllBytes(), StandardCharsets.UTF_8);
            assertThat(process.waitFor()).as(text).isEqualTo(status);
            return text;
        }
    }

    private Path waiting() throws IOException {
        try (var files = Files.walk(folder.resolve("queztl/pools"))) {
            return files.filter(file -> file.toString().endsWith(".sock")).findAny().orElseThrow();
        }
    }

    @Test
    @LongTest
    void typedLine_isDoneThere_whatMeansSomethingElseThereIsNot() throws Exception {
        pool();
        ProcessBuilder elsewhere = typed("run", "--exec", "true");
        elsewhere.environment().put("TMPDIR", folder.toString());
        assertThat(end(elsewhere.start(), 0)).isEqualTo("1 run --exec true\n");
        assertThat(end(typed("run", "--cpus", "x").start(), 0)).isEqualTo("1 run --cpus x\n");

        Path waiting = waiting();
        Process process = typed("run", "--exec", "cat; echo \"ü  $0\"; exit 7").start();
        try (OutputStream in = process.getOutputStream()) {
            in.write("from outside\n".getBytes(StandardCharsets.UTF_8));
        }
        assertThat(end(process, 7)).startsWith("from outside\nü  ").hasLineCount(2);
        assertThat(waiting).doesNotExist();
    }

    @Test
    void launcher_handsItsCommandToAWaitingProcess() throws Exception {
        own = new OwnFolders(folder);
        own.done("pool", "--any");
        Path waiting = waiting();
        own.done("volume", "create", "begins-the-audit-log");
        assertThat(own.done("run", "--exec", "echo pooled")).isEqualTo("pooled\n");
        assertThat(waiting).doesNotExist();
        assertThat(own.done("audit")).containsOnlyOnce("vm.foreground");
    }

    @Test
    @LongTest
    void savedGuest_goesOnThere_andEndsWithWhoHasAskedForIt() throws Exception {
        pool();
        own.done("run", "-d", "--name=counts", "--exec=while sleep 0.1; do echo x; done");
        own.done("snapshot", "counts", "saved");
        own.done("stop", "counts");
        // The first process may have become that VM.
        pool();
        Path waiting = waiting();
        Process process = typed("restore", "saved", "--name", "goes-on").start();
        BufferedReader lines = process.inputReader();
        assertThat(lines.readLine()).isEqualTo("x");
        assertThat(waiting).doesNotExist();
        assertThat(own.done("ps", "-q")).isEqualTo("goes-on\n");
        process.destroy();
        assertThat(process.waitFor()).isEqualTo(143);
        assertThat(own.done("ps", "-q")).isEmpty();
    }
}
