package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.Home;
import io.queztl.e2e.support.EchoStream;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.store.vm.Anchors;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A guest's connections to the host, while it migrates into new processes on one node. */
@Timeout(600)
public class AnchorTest extends OwnFoldersFixture {
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");
    private static final Pattern PORT = Pattern.compile("127\\.0\\.0\\.1:([0-9]+)->80/tcp");

    /** Echoes on port 80, and on a connection to this port of the host. */
    public static String echoScript(int port) {
        return ("nc -ll -p 80 -e cat & until netstat -ltn | grep -q :80; do sleep 0.1; done;"
                        + " nc 10.0.2.2 %d -e cat; echo disconnected; sleep 100000")
                .formatted(port);
    }

    public static int publishedPort(OwnFolders node) throws Exception {
        String list = node.done("ps", "--json");
        Matcher port = PORT.matcher(list);
        assertThat(port.find()).as(list).isTrue();
        return Integer.parseInt(port.group(1));
    }

    /** Returns what a process has open or mapped. */
    private static String resources(long pid) throws IOException {
        Path process = Path.of("/proc", Long.toString(pid));
        StringBuilder all = new StringBuilder(Files.readString(process.resolve("maps")));
        try (Stream<Path> descriptors = Files.list(process.resolve("fd"))) {
            for (Path each : descriptors.toList()) {
                try {
                    all.append(Files.readSymbolicLink(each)).append('\n');
                } catch (NoSuchFileException e) {
                    // It was closed meanwhile.
                }
            }
        }
        return all.toString().replace("memfd:queztl-confine.so", "a library");
    }

    @Test
    void connections_surviveMigrations_andAreResetWhenTheirAnchorDies() throws Exception {
        Anchors anchors = Anchors.of(new Home(Map.of("XDG_RUNTIME_DIR", folder.toString())));
        try (ServerSocket server = new ServerSocket(0, 1, LOOPBACK)) {
            // An interrupt does not end accept, so the class's time limit would not.
            server.setSoTimeout(300_000);
            String script = echoScript(server.getLocalPort());
            own.done(
                    "run",
                    "-d",
                    "--name",
                    "echo",
                    "-m",
                    "128M",
                    "--net",
                    "user,host-access",
                    "-p",
                    "80",
                    "--exec",
                    script);
            int port = publishedPort(own);
            try (EchoStream outgoing = new EchoStream(server.accept());
                    EchoStream first = new EchoStream(new Socket(LOOPBACK, port))) {
                first.awaitProgress();
                own.done("migrate", "echo");
                try (EchoStream second = new EchoStream(new Socket(LOOPBACK, port))) {
                    second.awaitProgress();
                    own.done("migrate", "echo");
                    for (EchoStream each : List.of(outgoing, first, second)) {
                        each.awaitProgress();
                    }
                    assertThat(publishedPort(own)).isEqualTo(port);
                    assertThat(anchors.list())
                            .extracting(Anchors.Entry::connections)
                            .containsExactly(2, 1);
                }
                await("one anchor").until(() -> anchors.list().size() == 1);

                long anchor = anchors.list().getFirst().pid();
                await("the release of the VM's resources")
                        .until(() ->
                                Stream.of(folder + "/queztl/vms", "memfd:")
                                        .noneMatch(resources(anchor)::contains));

                ProcessHandle.of(anchor).orElseThrow().destroyForcibly();
                await("the reset").until(() -> own.done("logs", "echo").contains("disconnected"));
                assertThat(anchors.list()).isEmpty();
            }
        }
    }
}
