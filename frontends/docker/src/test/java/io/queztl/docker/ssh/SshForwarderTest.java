package io.queztl.docker.ssh;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.limits.SecondCase;
import io.queztl.testkit.Prerequisites;
import io.queztl.testkit.random.Seeds;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.testcontainers.shaded.com.trilead.ssh2.Connection;

@Timeout(600)
class SshForwarderTest {
    private static final int ASKED = 8080;

    @TempDir Path folder = Path.of("");
    private final BlockingQueue<Map<Integer, Integer>> told = new LinkedBlockingQueue<>();

    private static ServerSocket listener() throws IOException {
        return new ServerSocket(0, 50, InetAddress.ofLiteral("127.0.0.1"));
    }

    /** OpenSSH's client, which has a port of this end lead to one of the test's. */
    private Process ssh(int port, int service, String password, String... options)
            throws IOException {
        Prerequisites.require(
                Stream.of(System.getenv("PATH").split(":"))
                        .anyMatch(each -> Files.isExecutable(Path.of(each, "ssh"))),
                "ssh (openssh-client)");
        Path asked =
                Files.writeString(
                        folder.resolve("password"), "#!/bin/sh\necho '%s'\n".formatted(password));
        Files.setPosixFilePermissions(asked, PosixFilePermissions.fromString("rwx------"));
        List<String> words =
                new ArrayList<>(
                        List.of(
                                "ssh",
                                "-F",
                                "none",
                                "-N",
                                "-p",
                                String.valueOf(port),
                                "-o",
                                "StrictHostKeyChecking=no",
                                "-o",
                                "UserKnownHostsFile=/dev/null",
                                "-o",
                                "PreferredAuthentications=password",
                                "-o",
                                "NumberOfPasswordPrompts=1",
                                "-o",
                                "ExitOnForwardFailure=yes"));
        words.addAll(List.of(options));
        words.addAll(List.of("-R", ASKED + ":127.0.0.1:" + service, "root@127.0.0.1"));
        ProcessBuilder builder =
                new ProcessBuilder(words)
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("log").toFile());
        builder.environment()
                .putAll(Map.of("SSH_ASKPASS", asked.toString(), "SSH_ASKPASS_REQUIRE", "force"));
        return builder.start();
    }

    private static ServerSocket echoService() throws IOException {
        ServerSocket service = listener();
        Thread.ofVirtual()
                .start(() -> {
                    while (!service.isClosed()) {
                        try (Socket each = service.accept()) {
                            each.getInputStream().transferTo(each.getOutputStream());
                        } catch (IOException e) {
                            // The client has left, or the test is over.
                        }
                    }
                });
        return service;
    }

    /** Old clients have the second algorithms only. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @SecondCase
    void programs_reachTheClientsPort(boolean old) throws Exception {
        String[] options =
                old
                        ? new String[] {
                            "-o",
                            "KexAlgorithms=diffie-hellman-group14-sha1",
                            "-o",
                            "HostKeyAlgorithms=ssh-rsa",
                            "-o",
                            "Ciphers=aes128-ctr",
                            "-o",
                            "MACs=hmac-sha1",
                            "-o",
                            "RekeyLimit=1M"
                        }
                        : new String[] {
                            "-o",
                            "KexAlgorithms=diffie-hellman-group14-sha256",
                            "-o",
                            "RekeyLimit=1M"
                        };
        byte[] data = new byte[3 << 20];
        new Random(Seeds.seed("SshForwarderTest")).nextBytes(data);
        try (ServerSocket service = echoService();
                SshForwarder server = SshForwarder.start("known", told::add)) {
            Process ssh = ssh(server.port(), service.getLocalPort(), "known", options);
            try {
                Map<Integer, Integer> ports = told.take();
                assertThat(ports).containsOnlyKeys(ASKED);
                for (int i = 0; i < 3; i++) {
                    int part = data.length >> i * 8;
                    assertThat(echo(ports.getOrDefault(ASKED, 0), Arrays.copyOf(data, part)))
                            .as(part + " bytes")
                            .isEqualTo(Arrays.copyOf(data, part));
                }
                // Not SIGTERM: OpenSSH 9.2 can handle that and then sleep in poll for good.
                ssh.destroyForcibly();
                assertThat(told.take()).isEmpty();
                assertThat(server.port()).isZero();
            } finally {
                ssh.destroyForcibly();
            }
        }
    }

    private static byte[] echo(int port, byte[] data) throws IOException {
        try (Socket socket = new Socket("127.0.0.1", port)) {
            Thread.ofVirtual()
                    .start(() -> {
                        try {
                            socket.getOutputStream().write(data);
                            socket.shutdownOutput();
                        } catch (IOException e) {
                            // The other side says more.
                        }
                    });
            return socket.getInputStream().readAllBytes();
        }
    }

    @Test
    void whoDoesNotKnowThePassword_isNotLetIn() throws Exception {
        try (SshForwarder server = SshForwarder.start("known", told::add)) {
            Process ssh = ssh(server.port(), 1, "guessed");
            assertThat(ssh.waitFor(5, TimeUnit.MINUTES)).isTrue();
            assertThat(folder.resolve("log")).content().contains("Permission denied");
            assertThat(told).isEmpty();
            assertThat(server.port()).isPositive();
        }
    }

    /** That client drops its session if a message follows a channel's CLOSE. */
    @Test
    @SecondCase
    void testcontainersClient_survivesHalfCloses() throws Exception {
        try (ServerSocket service = echoService();
                SshForwarder server = SshForwarder.start("known", told::add)) {
            Connection client = new Connection("127.0.0.1", server.port());
            try {
                client.setTCPNoDelay(true);
                client.connect();
                assertThat(client.authenticateWithPassword("root", "known")).isTrue();
                client.requestRemotePortForwarding("", ASKED, "127.0.0.1", service.getLocalPort());
                int port = told.take().getOrDefault(ASKED, 0);
                byte[] data = new byte[400_000];
                new Random(Seeds.seed("SshForwarderTest.halfClose")).nextBytes(data);
                for (int i = 0; i < 60; i++) {
                    // The client ends both directions at once, so the echo may be cut short.
                    byte[] echoed = echo(port, Arrays.copyOf(data, i * 6000 + 1));
                    assertThat(echoed).isEqualTo(Arrays.copyOf(data, echoed.length));
                }
                try (Socket last = new Socket("127.0.0.1", port)) {
                    last.getOutputStream().write(data, 0, 1000);
                    assertThat(last.getInputStream().readNBytes(1000))
                            .isEqualTo(Arrays.copyOf(data, 1000));
                }
                assertThatThrownBy(client::openSession).isInstanceOf(IOException.class);
                assertThatThrownBy(() ->
                                client.createLocalStreamForwarder(
                                        "127.0.0.1", service.getLocalPort()))
                        .isInstanceOf(IOException.class);
                assertThat(told).isEmpty();
            } finally {
                client.close();
            }
            assertThat(told.take()).isEmpty();
        }
    }

    @Test
    void clientThatWaits_receivesTheKeyExchangeFirst() throws Exception {
        try (SshForwarder server = SshForwarder.start("known", told::add);
                Socket client = new Socket("127.0.0.1", server.port())) {
            client.getOutputStream().write("SSH-2.0-x\r\n".getBytes(StandardCharsets.US_ASCII));
            BufferedReader in =
                    new BufferedReader(
                            new InputStreamReader(
                                    client.getInputStream(), StandardCharsets.ISO_8859_1));
            assertThat(in.readLine()).startsWith("SSH-2.0-");
            in.skip(5); // the lengths of packet and padding
            assertThat(in.read()).as("SSH_MSG_KEXINIT").isEqualTo(20);
        }
    }

    @Test
    @SecondCase
    void whatIsNoSsh_endsOnlyItsConnection() throws Exception {
        Random random = new Random(Seeds.seed("SshForwarderTest.noSsh"));
        try (SshForwarder server = SshForwarder.start("known", told::add)) {
            for (int i = 0; i < 200; i++) {
                byte[] noise = new byte[random.nextInt(400)];
                random.nextBytes(noise);
                try (Socket client = new Socket("127.0.0.1", server.port())) {
                    client.getOutputStream()
                            .write("SSH-2.0-x\r\n".getBytes(StandardCharsets.US_ASCII));
                    client.getOutputStream().write(noise);
                    client.shutdownOutput();
                    client.getInputStream().readAllBytes();
                } catch (SocketException e) {
                    // A reset ends it too.
                }
            }
            assertThat(server.port()).isPositive();
            assertThat(told).isEmpty();
        }
    }
}
