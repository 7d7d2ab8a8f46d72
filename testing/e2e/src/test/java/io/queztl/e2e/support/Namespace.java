package io.queztl.e2e.support;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;

/** A network namespace of the host, with nothing but its own loopback interface. */
public final class Namespace implements AutoCloseable {
    private static final AtomicInteger NUMBERS = new AtomicInteger();

    private final String name;

    private Namespace(String name) {
        this.name = name;
    }

    /** A new one; the test is skipped where none can be made. */
    public static Namespace create() throws IOException, InterruptedException {
        Prerequisites.require(
                Files.exists(Tool.find("ip")), "there is no command ip (package iproute2)");
        assumeTrue(Files.isWritable(Path.of("/dev/net/tun")), "no right to use /dev/net/tun");
        String name = "queztl-" + ProcessHandle.current().pid() + "-" + NUMBERS.incrementAndGet();
        Process add =
                new ProcessBuilder("ip", "netns", "add", name).redirectErrorStream(true).start();
        String said = new String(add.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assumeTrue(add.waitFor() == 0, "no network namespace can be made: " + said);
        Namespace namespace = new Namespace(name);
        namespace.run("ip", "link", "set", "lo", "up");
        return namespace;
    }

    /** Its name for {@code ip}. */
    public String name() {
        return name;
    }

    /** The command line that runs a command in it. */
    public List<String> inside(List<String> command) {
        List<String> line = new ArrayList<>(List.of("ip", "netns", "exec", name));
        line.addAll(command);
        return line;
    }

    /** Runs a command in it, which must succeed; what it printed. */
    public String run(String... command) throws IOException, InterruptedException {
        return Tool.run(new ProcessBuilder(inside(List.of(command))));
    }

    /** Waits until a command succeeds in it. */
    public void await(String... command) {
        ProcessBuilder builder = new ProcessBuilder(inside(List.of(command)));
        Awaitility.await(String.join(" ", command)).until(() -> Tool.result(builder).status() == 0);
    }

    @Override
    public void close() throws IOException {
        try {
            Tool.run("ip", "netns", "del", name);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
