package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.limits.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;

/** A VM with a Debian in it, in a process of its own, that is reached by console and ssh. */
public final class DebianVm implements AutoCloseable {
    private static final Duration POLL = Duration.ofMillis(200);

    /** The status of ssh itself, such as when no server listens yet. */
    private static final int SSH_FAILED = 255;

    private final String name;
    private final Path folder;
    private final Path console;
    private final int port;
    private final Process process;

    /**
     * Starts it.
     *
     * @param folder for keys, disks that are kept and what the console prints
     * @param arguments of {@code queztl run}, without name and networks
     */
    public DebianVm(String name, Path folder, String... arguments)
            throws IOException, InterruptedException {
        this.name = name;
        this.folder = folder;
        console = folder.resolve(name + ".console");
        port = Ports.reserve();
        if (!Files.exists(key())) {
            Tool.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key().toString());
        }
        List<String> line = new ArrayList<>(List.of("run", "--name", name, "--net", network()));
        line.addAll(List.of("-p", port + ":22"));
        line.addAll(List.of(arguments));
        ProcessBuilder builder =
                new ProcessBuilder(Queztl.command(line.toArray(String[]::new)))
                        .redirectErrorStream(true)
                        .redirectOutput(console.toFile());
        builder.environment().put("XDG_DATA_HOME", folder.toString());
        // Its input stays open: at the end of it the console would log out.
        process = builder.start();
    }

    /** The private key that logs in; the public one has {@code .pub} behind it. */
    Path key() {
        return folder.resolve("key");
    }

    /** Where the disk kept as {@code name} is. */
    public static Path disk(Path folder, String name) {
        return folder.resolve("queztl/disks/" + name + ".qcow2");
    }

    /** Lets the guest reach the servers of the host's apt, even if they are on this host. */
    public static String network() throws IOException {
        Process apt =
                new ProcessBuilder("apt-get", "indextargets", "--format", "$(REPO_URI)")
                        .redirectError(ProcessBuilder.Redirect.DISCARD)
                        .start();
        String uris = new String(apt.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        Set<String> allowed = new TreeSet<>();
        for (String uri : uris.lines().distinct().toList()) {
            String host = URI.create(uri).getHost();
            if (host == null) {
                continue;
            }
            try {
                for (InetAddress address : InetAddress.getAllByName(host)) {
                    boolean here =
                            address.isLoopbackAddress()
                                    || NetworkInterface.getByInetAddress(address) != null;
                    if (here) {
                        int bits = 8 * address.getAddress().length;
                        allowed.add(",allow=%s/%d".formatted(address.getHostAddress(), bits));
                    }
                }
            } catch (UnknownHostException e) {
                // A source that the host cannot reach either.
            }
        }
        return "user" + String.join("", allowed);
    }

    /** What the console has printed so far. */
    public String printed() throws IOException {
        return new String(Files.readAllBytes(console), StandardCharsets.ISO_8859_1);
    }

    /** Waits until the console has printed a text. */
    public void await(String text, int minutes) throws IOException {
        patience("'" + text + "' on the console", minutes)
                .until(() -> !process.isAlive() || printed().contains(text));
        assertThat(printed()).contains(text);
    }

    private static ConditionFactory patience(String what, int minutes) {
        return Awaitility.await(what).atMost(Duration.ofMinutes(minutes)).pollInterval(POLL);
    }

    /** Runs a command in the guest as root by ssh, once its server is there; what it prints. */
    public Queztl.Result ssh(String command, int minutes) {
        return ssh("root", command, minutes);
    }

    /** As a user. */
    public Queztl.Result ssh(String user, String command, int minutes) {
        return patience("the guest's ssh server", minutes)
                .until(
                        () -> sshOnce(user, command),
                        result -> result.status() != SSH_FAILED || !process.isAlive());
    }

    private Queztl.Result sshOnce(String user, String command)
            throws IOException, InterruptedException {
        return Tool.result(
                new ProcessBuilder(
                        "ssh",
                        "-q",
                        "-Fnone",
                        "-i" + key(),
                        "-p" + port,
                        "-oBatchMode=yes",
                        "-oIdentitiesOnly=yes",
                        "-oConnectTimeout=60",
                        "-oStrictHostKeyChecking=accept-new",
                        "-oUserKnownHostsFile=" + folder.resolve(name + ".hosts"),
                        user + "@127.0.0.1",
                        command));
    }

    /** Presses the power button. */
    public void pressPowerButton() throws IOException, InterruptedException {
        Tool.run(Queztl.command("stop", name).toArray(String[]::new));
    }

    /** Waits for the end of the VM; its status, or -1 if it had to be ended. */
    public int end(int minutes) throws InterruptedException {
        return process.waitFor(minutes, TimeUnit.MINUTES) ? process.exitValue() : -1;
    }

    @Override
    public void close() {
        Process ended = process.destroyForcibly();
        try {
            ended.waitFor();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
