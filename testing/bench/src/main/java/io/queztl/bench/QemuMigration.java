package io.queztl.bench;

import io.queztl.base.json.Json;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A guest under QEMU's TCG that migrates over loopback, with auto-converge and without the default
 * bandwidth limit. Each process forwards a UDP port of its own, and the client sends to both.
 */
final class QemuMigration implements MigratingGuest {
    private static final long UNLIMITED_BYTES_PER_SECOND = 100L << 30;
    private static final int POLL_MILLIS = 10;

    private final Path folder;
    private final boolean tls;
    private final EchoClient client;
    private final List<String> command;
    private final Deque<Instance> instances = new ArrayDeque<>();
    private int started;

    private record Instance(
            Process process, int port, SocketChannel monitor, BufferedReader replies) {
        /** Executes a QMP command, and returns its result. */
        @Nullable Object execute(String name, Map<String, ?> arguments) throws IOException {
            monitor.write(
                    StandardCharsets.UTF_8.encode(
                            Json.write(Map.of("execute", name, "arguments", arguments))));
            for (String line = replies.readLine(); line != null; line = replies.readLine()) {
                if (MigratingGuest.parse(line) instanceof Map<?, ?> reply
                        && (reply.containsKey("return") || reply.containsKey("error"))) {
                    if (reply.containsKey("error")) {
                        throw new IOException("QEMU refuses '%s': %s".formatted(name, line));
                    }
                    return reply.get("return");
                }
            }
            throw new IOException("QEMU has ended during '%s'".formatted(name));
        }

        void end() throws IOException {
            monitor.close();
            process.destroyForcibly().onExit().join();
        }
    }

    QemuMigration(
            Path folder,
            boolean tls,
            EchoClient client,
            Machine machine,
            int memoryMib,
            String append) {
        this.folder = folder;
        this.tls = tls;
        this.client = client;
        command =
                List.of(
                        Contestant.QEMU,
                        "-accel",
                        "tcg",
                        "-cpu",
                        "max",
                        "-m",
                        memoryMib + "M",
                        "-display",
                        "none",
                        "-serial",
                        "null",
                        "-kernel",
                        machine.kernel().toString(),
                        "-initrd",
                        machine.initrd().toString(),
                        "-append",
                        "console=ttyS0 " + append);
    }

    void start() throws IOException, InterruptedException {
        byte[] key = new byte[32];
        new SecureRandom().nextBytes(key);
        Files.writeString(
                folder.resolve("keys.psk"), "qemu:" + HexFormat.of().formatHex(key) + "\n");
        launch(false);
    }

    private Instance launch(boolean incoming) throws IOException, InterruptedException {
        int port = EchoClient.freePort();
        Path socket = folder.resolve("qmp" + started++);
        Files.deleteIfExists(socket);
        List<String> line = new ArrayList<>(command);
        line.addAll(
                List.of(
                        "-netdev",
                        "user,id=n,hostfwd=udp:127.0.0.1:%d-:7".formatted(port),
                        "-device",
                        "virtio-net-pci,romfile=,netdev=n"));
        line.addAll(List.of("-qmp", "unix:%s,server=on,wait=off".formatted(socket)));
        if (tls) {
            for (String role : List.of("client", "server")) {
                line.addAll(
                        List.of(
                                "-object",
                                "tls-creds-psk,id=%s,endpoint=%s,dir=%s"
                                        .formatted(role, role, folder)));
            }
        }
        if (incoming) {
            line.addAll(List.of("-incoming", "defer"));
        }
        Process process =
                new ProcessBuilder(line).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
        SocketChannel monitor = connect(socket, process);
        Instance instance =
                new Instance(
                        process,
                        port,
                        monitor,
                        new BufferedReader(Channels.newReader(monitor, StandardCharsets.UTF_8)));
        instances.addLast(instance);
        instance.execute("qmp_capabilities", Map.of());
        client.sendTo(instances.stream().map(Instance::port).toList());
        return instance;
    }

    private static SocketChannel connect(Path socket, Process process)
            throws IOException, InterruptedException {
        while (true) {
            try {
                return SocketChannel.open(UnixDomainSocketAddress.of(socket));
            } catch (IOException e) {
                if (process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                    throw new IOException("QEMU has ended with status " + process.exitValue(), e);
                }
            }
        }
    }

    @Override
    public Figures migrate() throws IOException, InterruptedException {
        long begun = System.nanoTime();
        Instance source = instances.getFirst();
        Instance target = launch(true);
        String uri;
        try (ServerSocket probe = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            uri = "tcp:127.0.0.1:" + probe.getLocalPort();
        }
        target.execute("migrate-set-parameters", Map.of("tls-creds", tls ? "server" : ""));
        target.execute("migrate-incoming", Map.of("uri", uri));
        source.execute(
                "migrate-set-capabilities",
                Map.of(
                        "capabilities",
                        List.of(Map.of("capability", "auto-converge", "state", true))));
        source.execute(
                "migrate-set-parameters",
                Map.of(
                        "tls-creds",
                        tls ? "client" : "",
                        "max-bandwidth",
                        UNLIMITED_BYTES_PER_SECOND));
        source.execute("migrate", Map.of("uri", uri));
        Map<?, ?> report = await(source, "query-migrate", "completed");
        await(target, "query-status", "running");
        double total = (System.nanoTime() - begun) / 1e6;
        client.sendTo(List.of(target.port()));
        instances.removeFirst().end();
        return new Figures(
                total,
                (double) MigratingGuest.number(report, "downtime"),
                MigratingGuest.number(report.get("ram"), "transferred"));
    }

    private static Map<?, ?> await(Instance instance, String query, String status)
            throws IOException, InterruptedException {
        while (true) {
            Map<?, ?> report =
                    instance.execute(query, Map.of()) instanceof Map<?, ?> members
                            ? members
                            : Map.of();
            if (status.equals(report.get("status"))) {
                return report;
            }
            if ("failed".equals(report.get("status"))) {
                throw new IOException("QEMU's migration has failed: " + report);
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    @Override
    public void close() throws IOException {
        while (!instances.isEmpty()) {
            instances.removeFirst().end();
        }
    }
}
