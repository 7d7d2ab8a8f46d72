package io.queztl.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A network with several VMs; the example of {@code docs/use/network.md} has two. */
@Timeout(7200)
@LongTest
class VmNetworkTest extends ProcessesFixture {
    /** Beside the one that the others ask, and one that comes later. */
    private static final int CLIENTS = 4;

    private static final Pattern ADDRESS = Pattern.compile("\"address\":\"([0-9.]+)\"");
    private static final Pattern PORT = Pattern.compile("guest is 127\\.0\\.0\\.1:([0-9]+)\\.");

    private static final String SERVER =
            "mkdir /w; echo hello >/w/index.html; httpd -h /w; echo up; sleep 100000";

    private static final String CLIENT = "wget -q -O - http://web/; sleep 100000";

    private Process guest(String name, String net, String command, String... more)
            throws IOException {
        List<String> line = new ArrayList<>(List.of("run", "-m", "128M", "--name", name));
        line.addAll(List.of("--network", net, "--exec", command));
        line.addAll(List.of(more));
        return start(name, Queztl.command(line.toArray(String[]::new)));
    }

    /** What a command prints that ends by itself. */
    private String queztl(String... line) throws IOException, InterruptedException {
        return awaitEnd(start("command", Queztl.command(line)), "command");
    }

    private Set<String> addresses() throws IOException, InterruptedException {
        Set<String> all = new HashSet<>();
        Matcher address = ADDRESS.matcher(queztl("network", "inspect", "lab"));
        while (address.find()) {
            assertThat(all.add(address.group(1))).as(address.group()).isTrue();
        }
        return all;
    }

    @Test
    void vms_findEachOther_andTheKilledGiveBackTheirAddress() throws Exception {
        queztl("network", "create", "lab", "--subnet", "10.77.0.0/24");
        Process web = guest("web", "lab", SERVER, "-p", "0:80");
        String said = awaitLine("web", "up");
        for (int i = 0; i < CLIENTS; i++) {
            guest("client" + i, "lab", CLIENT);
        }
        Process late = guest("late", "user", "echo up; sleep 100000", "--agent");
        for (int i = 0; i < CLIENTS; i++) {
            awaitLine("client" + i, "hello");
        }
        assertThat(addresses()).hasSize(1 + CLIENTS).contains("10.77.0.2");
        Matcher port = PORT.matcher(said);
        assertThat(port.find()).as(said).isTrue();
        URI published = URI.create("http://127.0.0.1:" + port.group(1) + "/");
        try (InputStream in = published.toURL().openStream()) {
            assertThat(new String(in.readAllBytes(), StandardCharsets.UTF_8)).isEqualTo("hello\n");
        }

        // One that runs already, and has another address.
        awaitLine("late", "up");
        String there = queztl("network", "connect", "lab", "late", "--alias", "l8").strip();
        assertThat(addresses()).contains(there).hasSize(2 + CLIENTS);
        assertThat(queztl("exec", "late", "wget", "-q", "-O", "-", "http://web/"))
                .isEqualTo("hello\n");
        queztl("network", "disconnect", "lab", "late");
        assertThat(addresses()).doesNotContain(there);

        web.destroyForcibly().waitFor();
        assertThat(addresses()).doesNotContain("10.77.0.2").hasSize(CLIENTS);
        guest("web", "lab", CLIENT, "--ip", "10.77.0.2");
        assertThat(late.isAlive()).isTrue();
        await("the reused address").until(() -> addresses().contains("10.77.0.2"));
    }
}
