package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.e2e.docker.RandomTraffic.Route;
import io.queztl.e2e.support.GuestProgram;
import io.queztl.limits.Evidence;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Soak;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * {@link RandomTraffic} on every route between the host and containers, which end in every way.
 * Processes of the host take the same steps, and so show that the rules are those of Linux.
 */
class ContainerStreamsTest extends DockerFixture {
    private static final String LOOPBACK = "127.0.0.1";
    private static final int STEPS = 25;

    /** The host's programs', the published one, and that of the container on the host's network. */
    private final int hostPort = Ports.reserve(),
            publishedPort = Ports.reserve(),
            sharedPort = Ports.reserve();

    private Path program = Path.of("");

    private enum Ending {
        EXIT,
        STOP,
        KILL,
        REMOVE
    }

    @BeforeEach
    void compile() throws Exception {
        program = GuestProgram.compile("streams", Evidence.newFolder());
        Files.setPosixFilePermissions(program, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    @Test
    void randomTraffic_keepsTheRulesOfLinux() throws Exception {
        long seed = Seeds.seed("ContainerStreamsTest");
        onHost(seed);
        inContainers(seed, STEPS, Duration.ofSeconds(1));
    }

    /** {@code -Dqueztl.streams.minutes=N} sets its time. */
    @Test
    @Soak
    @Timeout(value = 24, unit = TimeUnit.HOURS)
    void newSeeds_keepTheRulesOfLinux() throws Exception {
        long seed = Seeds.seed("ContainerStreamsTest");
        long minutes = Long.getLong("queztl.streams.minutes", 60);
        Instant end = Instant.now().plus(Duration.ofMinutes(minutes));
        do {
            System.out.println("ContainerStreamsTest: seed " + seed);
            onHost(seed);
            inContainers(seed++, 2 * STEPS, Duration.ofSeconds(6));
        } while (Instant.now().isBefore(end));
    }

    @Test
    @LongTest
    void crowdOnEachRoute_stallsNobody() throws Exception {
        try (Round round = new Round(new Random(Seeds.seed("ContainerStreamsTest")))) {
            List<Route> routes = round.startContainers();
            RandomTraffic traffic = new RandomTraffic(round.random, routes);
            for (Route route : routes) {
                traffic.crowd(route, 600, 100_000);
            }
        }
    }

    private void onHost(long seed) throws Exception {
        try (Round round = new Round(new Random(seed))) {
            StreamPeer other = round.process("other", sharedPort);
            RandomTraffic traffic =
                    new RandomTraffic(
                            round.random,
                            List.of(
                                    round.route(other, LOOPBACK, round.host, hostPort, true),
                                    round.route(round.host, LOOPBACK, other, sharedPort, true),
                                    round.toSocket(other, round.socket.toString())));
            traffic.run(STEPS);
            traffic.end(other, () -> other.process.destroyForcibly().waitFor(), Duration.ZERO);
        }
    }

    private void inContainers(long seed, int steps, Duration lateness) throws Exception {
        Random random = new Random(seed * 0x9e37_79b9_7f4a_7c15L);
        try (Round round = new Round(random)) {
            RandomTraffic traffic = new RandomTraffic(random, round.startContainers());
            List<StreamPeer> containers = new ArrayList<>(round.containers);
            List<Ending> endings = new ArrayList<>(List.of(Ending.values()));
            Collections.shuffle(containers, random);
            Collections.shuffle(endings, random);
            for (StreamPeer container : containers) {
                traffic.run(steps);
                Ending ending = endings.removeFirst();
                Evidence.note(container.name + ": " + ending);
                traffic.end(container, () -> end(container, ending), lateness);
            }
        }
    }

    private void end(StreamPeer container, Ending ending) throws Exception {
        switch (ending) {
            case EXIT -> container.send("exit");
            case STOP -> done("stop", container.name);
            case KILL -> done("kill", container.name);
            case REMOVE -> done("rm", "-f", container.name);
        }
        assertThat(container.process.waitFor(5, TimeUnit.MINUTES)).isTrue();
    }

    /** The programs of one seed. */
    private final class Round implements AutoCloseable {
        final Random random;
        final Path socket = program.resolveSibling("socket");
        final StreamPeer host;
        final List<StreamPeer> containers = new ArrayList<>();
        private final List<StreamPeer> processes = new ArrayList<>();
        private final Map<StreamPeer, Integer> ports = new HashMap<>();

        Round(Random random) throws IOException {
            this.random = random;
            host = process("host", hostPort);
            Files.deleteIfExists(socket);
            host.tell("listen %s", socket);
        }

        StreamPeer process(String name, int port) throws IOException {
            StreamPeer peer =
                    new StreamPeer(name, new ProcessBuilder(program.toString(), LOOPBACK), folder);
            processes.add(peer);
            return listening(peer, port);
        }

        private StreamPeer container(String name, int port, String... options) throws IOException {
            List<String> words = new ArrayList<>(List.of("run", "-i", "--name=" + name));
            words.addAll(List.of(options));
            if (random.nextBoolean()) {
                words.add("--rm");
            }
            words.addAll(
                    List.of(
                            "-v",
                            program.getParent() + ":/test:ro",
                            image,
                            "/test/streams",
                            "0.0.0.0"));
            StreamPeer peer = new StreamPeer(name, builder(words.toArray(String[]::new)), folder);
            containers.add(peer);
            return listening(peer, port);
        }

        private StreamPeer listening(StreamPeer peer, int port) throws IOException {
            peer.tell("listen %d", port);
            ports.put(peer, port);
            return peer;
        }

        List<Route> startContainers() throws Exception {
            String publish = "-p=%s:%d:80".formatted(LOOPBACK, publishedPort);
            StreamPeer web = container("web", 80, publish, publish + "/udp");
            StreamPeer plain = container("plain", 81, "--add-host=h:host-gateway");
            StreamPeer joined = container("joined", 82, "--network=container:web");
            StreamPeer shared =
                    container("shared", sharedPort, "--network=host", "-v", socket + ":/socket");
            String address = done("inspect", "-f", "{{.NetworkSettings.IPAddress}}", "web").strip();
            return List.of(
                    route(host, LOOPBACK, web, publishedPort, true),
                    route(plain, NetworkInfo.DEFAULT.gateway(), host, hostPort, true),
                    new Route(plain, address + " 80", web, "80", true, true),
                    route(joined, LOOPBACK, web, 80, false),
                    route(web, LOOPBACK, joined, 82, false),
                    route(shared, LOOPBACK, host, hostPort, false),
                    route(host, LOOPBACK, shared, sharedPort, false),
                    toSocket(shared, "/socket"));
        }

        Route route(StreamPeer client, String address, StreamPeer server, int port, boolean udp) {
            String listener = String.valueOf(ports.get(server));
            return new Route(client, address + " " + port, server, listener, udp, false);
        }

        Route toSocket(StreamPeer client, String path) {
            return new Route(client, path, host, socket.toString(), false, false);
        }

        @Override
        public void close() throws IOException {
            try {
                for (StreamPeer each : containers) {
                    docker("", "rm", "-f", each.name);
                    each.close();
                }
                for (StreamPeer each : processes) {
                    each.close();
                    each.process.waitFor();
                }
            } catch (Exception e) {
                throw new IOException(e);
            }
        }
    }
}
