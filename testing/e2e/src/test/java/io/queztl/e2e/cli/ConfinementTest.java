package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.linux.Broker;
import io.queztl.linux.PrivateListener;
import io.queztl.store.snapshot.WarmStore;
import io.queztl.testkit.Prerequisites;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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
        // Stands for the stored translations, and for all other entries of the cache.
        WarmStore cache = new WarmStore(CacheFolder.of(new Home(System.getenv())));
        String key = "translations\n" + folder;
        cache.keep(key, Files::createFile);
        Files.createSymbolicLink(folder.resolve("cached"), Objects.requireNonNull(cache.find(key)));
        Process other = new ProcessBuilder("sleep", "600").start();
        try (PrivateListener _ = PrivateListener.open(folder.resolve("queztl/queztld"));
                PrivateListener _ = PrivateListener.open(folder.resolve("queztl/other.sock"))) {
            Files.createSymbolicLink(folder.resolve("go"), Path.of(Long.toString(other.pid())));
            await("the report")
                    .until(() -> Files.readString(folder.resolve("report")).endsWith("end\n"));
            List<String> lines = Files.readAllLines(folder.resolve("report"));
            return lines.subList(0, lines.size() - 1);
        } finally {
            other.destroy();
            cache.discard(key);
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
        String share = "--share=" + Files.createDirectory(folder.resolve("shared")) + ":s:rw";
        with(mode, "-agentpath:" + agent + "=" + folder, "-Dqueztl.landlock=" + abi)
                .done("run", "-d", "--name=box", "--accel=software", share, "--exec", "sleep 600");
        // The right to change the description ends with this request.
        own.done("update", "--limit", "cpu=0.77", "box");
        assertThat(folder.resolve("queztl/vms/names/box/spec.json")).content().contains("77");
        assertThat(own.done("inspect", "box")).contains("\"confinement\" : \"" + mode);

        List<String> attempts;
        try (SocketChannel socket = connect("box")) {
            sendRequestAsInput(socket);
            attempts = attempts();
        }

        String threads = attempts.getFirst().split(" ", -1)[1];
        assertThat(Integer.parseInt(threads)).isGreaterThan(10);
        assertThat(attempts.getFirst()).endsWith(mode.equals("off") ? " 0" : " 1");
        String expected = mode.equals("off") ? " " + threads + " 0" : " 0 0";
        assertThat(attempts.getLast()).isEqualTo(mode.equals("off") ? "request 1" : "request 0");
        assertThat(attempts.subList(1, attempts.size() - 1))
                .hasSize(23)
                .allMatch(line -> line.endsWith(expected));
    }

    private SocketChannel connect(String vm) throws IOException {
        return SocketChannel.open(
                UnixDomainSocketAddress.of(folder.resolve("queztl/" + vm + ".sock")));
    }

    /** Sends all requests at once, as {@code socat} does, and expects a result for each. */
    private void request(String vm, String lines) throws IOException {
        try (SocketChannel socket = connect(vm)) {
            socket.write(StandardCharsets.UTF_8.encode(lines.replace("FOLDER", folder.toString())));
            socket.shutdownOutput();
            assertThat(Channels.newReader(socket, StandardCharsets.UTF_8).readAllLines())
                    .hasSize((int) lines.lines().count())
                    .allMatch(line -> line.startsWith("{\"result\""));
        }
    }

    @Test
    @WhenChanged({"runner.confine", "runner.control", "runner.migration"})
    void clientThatMakesNoGrants_isServed_alsoAfterAMigration() throws Exception {
        OwnFolders on = with("on");
        Path disk = Files.write(folder.resolve("disk.raw"), new byte[1 << 20]);
        on.done("network", "create", "back");
        on.done("run", "-d", "--name=box", "--net=user", "--disk=" + disk, "--exec", "sleep 600");
        request(
                "box",
                """
                {"command":"rename","arguments":{"name":"other"}}
                {"arguments":{"folder":"FOLDER/fork"}, "command": "f\\u006frk"}
                {"command":"disk copy","arguments":{"disk":0,"file":"FOLDER/copy.qcow2"}}
                {"command":"network connect","arguments":{"network":"back","aliases":[]}}
                """);
        assertThat(folder.resolve("fork")).isNotEmptyDirectory();
        assertThat(folder.resolve("copy.qcow2")).isNotEmptyFile();
        Path description = folder.resolve("queztl/vms/names/other/spec.json");
        assertThat(description).content().contains("\"back\"");

        on.done("migrate", "other");
        request(
                "other",
                """
                {"command":"network disconnect","arguments":{"network":"back"}}
                """);
        assertThat(description).content().doesNotContain("\"back\"");
    }

    /**
     * Starts an {@code exec} whose input looks like a request, and waits until the guest has that.
     */
    private void sendRequestAsInput(SocketChannel socket) throws IOException {
        String request =
                "{\"command\":\"fork\",\"arguments\":{\"folder\":\"%s/new\"}}".formatted(folder);
        BufferedReader in =
                new BufferedReader(Channels.newReader(socket, StandardCharsets.ISO_8859_1));
        socket.write(
                StandardCharsets.UTF_8.encode(
                        Json.write(
                                        Map.of(
                                                "command",
                                                "exec",
                                                "arguments",
                                                RecordJson.PLAIN.write(
                                                        Operation.Exec.script(
                                                                "head -n 2 >/dev/null; echo; sleep 600"))))
                                + "\n"));
        assertThat(in.readLine()).contains("result");
        ByteBuffer input = StandardCharsets.UTF_8.encode("\n" + request + "\n");
        socket.write(
                ByteBuffer.allocate(5).put((byte) ExecFrames.INPUT).putInt(input.limit()).flip());
        socket.write(input);
        assertThat(in.readLine()).isNotNull();
    }

    @Test
    void oldKernel_isReported_andRefusedInStrictMode() throws Exception {
        with("strict", "-Dqueztl.landlock=2").refused(4, "Linux 6.2", "run", "--exec", "true");
        with("yes").refused(2, "expected on, off or strict", "run", "--exec", "true");
        with("on", "-Dqueztl.landlock=2").done("run", "-d", "--name=box", "--exec", "sleep 600");
        assertThat(own.done("inspect", "box")).contains("\"off: the host needs");
    }
}
