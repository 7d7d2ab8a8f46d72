package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.linux.Broker;
import io.queztl.linux.PrivateListener;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs {@code suites/confined.c} in a runner, against files, sockets and a process of this test.
 */
@Timeout(600)
class ConfinementTest extends OwnFoldersFixture {
    private OwnFolders with(String mode, String... javaOptions) {
        List<String> command = Queztl.LAUNCHER.command(List.of(javaOptions));
        command.add(1, "QUEZTL_CONFINE=" + mode);
        return new OwnFolders(folder, command);
    }

    private void write(String name) throws IOException {
        Files.createDirectories(folder.resolve(name).getParent());
        Files.writeString(folder.resolve(name), "secret");
    }

    private List<String> attempts() throws Exception {
        for (String name :
                List.of("secret", "queztl/cluster/member.json", "queztl/snapshots/other/memory")) {
            write(name);
        }
        Files.createSymbolicLink(
                folder.resolve("queztl/vms/names/box/.part-link"), folder.resolve("secret"));
        Process other = new ProcessBuilder("sleep", "600").start();
        try (PrivateListener _ = PrivateListener.open(folder.resolve("queztl/queztld"));
                PrivateListener _ = PrivateListener.open(folder.resolve("queztl/other.sock"))) {
            Files.createSymbolicLink(folder.resolve("go"), Path.of(Long.toString(other.pid())));
            while (!Files.readString(folder.resolve("report")).endsWith("end\n")) {
                Thread.sleep(50);
            }
            List<String> lines = Files.readAllLines(folder.resolve("report"));
            return lines.subList(0, lines.size() - 1);
        } finally {
            other.destroy();
            Files.delete(folder.resolve("queztl/cluster/member.json"));
        }
    }

    @ParameterizedTest
    @CsvSource({"on, 99", "strict, 3", "off, 99"})
    void codeInARunner_reachesOnlyItsVm_unlessConfinementIsOff(String mode, int abi)
            throws Exception {
        assumeTrue(
                Broker.landlockAbi() >= Broker.LEAST_ABI, "this kernel cannot confine a process");
        Prerequisites.require(Files.exists(Tool.find("gcc")), "gcc is not installed");
        Path agent = folder.resolve("confined.so");
        Tool.run(
                "gcc",
                "-shared",
                "-fPIC",
                "-Wl,-z,now",
                "-o",
                agent.toString(),
                "suites/confined.c");
        with(mode, "-agentpath:" + agent + "=" + folder, "-Dqueztl.landlock=" + abi)
                .done("run", "-d", "--name=box", "--accel=software", "--exec", "sleep 600");
        // The right to change the description ends with this request.
        own.done("update", "--limit", "cpu=0.77", "box");
        assertThat(folder.resolve("queztl/vms/names/box/spec.json")).content().contains("77");
        assertThat(own.done("inspect", "box")).contains("\"confinement\" : \"" + mode);

        List<String> attempts = attempts();

        String threads = attempts.getFirst().split(" ", -1)[1];
        assertThat(Integer.parseInt(threads)).isGreaterThan(10);
        assertThat(attempts.getFirst()).endsWith(mode.equals("off") ? " 0" : " 1");
        String expected = mode.equals("off") ? " " + threads + " 0" : " 0 0";
        assertThat(attempts.subList(1, attempts.size()))
                .hasSize(22)
                .allMatch(line -> line.endsWith(expected));
    }

    @Test
    void oldKernel_isReported_andRefusedInStrictMode() throws Exception {
        with("strict", "-Dqueztl.landlock=2").refused(4, "Linux 6.2", "run", "--exec", "true");
        with("yes").refused(2, "expected on, off or strict", "run", "--exec", "true");
        with("on", "-Dqueztl.landlock=2").done("run", "-d", "--name=box", "--exec", "sleep 600");
        assertThat(own.done("inspect", "box")).contains("\"off: the host needs");
    }
}
