package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The clocks that a program reads first after its container has not run. */
@Timeout(900)
class ContainerClockTest extends DockerFixture {
    private static final Duration GAP = Duration.ofSeconds(1);

    /** The agent sets the date to within a few milliseconds, and /proc/uptime has steps of ten. */
    private static final double TOLERANCE = 0.05;

    /** Spins until the host makes a file, and then writes the date and the uptime at once. */
    private static final String WATCHER =
            """
            for round in 0 1 2 3; do
                until [ -e /b/go$round ]; do :; done
                date=$EPOCHREALTIME; read up _ </proc/uptime; echo $date $up >/b/part; busybox mv /b/part /b/seen$round
            done; sleep 1000\
            """;

    private record Clocks(double date, double uptime) {}

    @FunctionalInterface
    private interface Resumption {
        void run() throws Exception;
    }

    /** Returns what the program has read, whose date must be that of the host. */
    private Clocks after(int round, Resumption resumption) throws Exception {
        Thread.sleep(round == 0 ? Duration.ZERO : GAP);
        double earliest = Instant.now().toEpochMilli() / 1e3;
        Files.createFile(folder.resolve("b/go" + round));
        resumption.run();
        Path seen = folder.resolve("b/seen" + round);
        await("the clocks").until(() -> Files.exists(seen));
        String[] words = Files.readString(seen).strip().split(" ", 2);
        Clocks clocks = new Clocks(Double.parseDouble(words[0]), Double.parseDouble(words[1]));
        assertThat(clocks.date)
                .as("round " + round)
                .isBetween(earliest - TOLERANCE, Instant.now().toEpochMilli() / 1e3 + TOLERANCE);
        return clocks;
    }

    @Test
    void date_isRightAfterEachPause_andDockersPauseCounts() throws Exception {
        Path bound = Files.createDirectory(folder.resolve("b"));
        done("create", "--name=box", "-v", bound + ":/b", image, "sh", "-c", WATCHER);
        Clocks first = after(0, () -> done("start", "box"));

        done("pause", "box");
        assertThat(own.done("ps")).contains("paused");
        assertThat(docker("", "pause", "box").err()).contains("already paused");
        assertThat(done("cp", "box:/etc/passwd", "-")).contains("root:x:0");
        Clocks second = after(1, () -> done("unpause", "box"));
        assertThat(second.uptime - first.uptime).isGreaterThan(GAP.toSeconds() - TOLERANCE);

        own.done("pause", "box");
        after(2, () -> own.done("resume", "box"));

        own.done("snapshot", "box", "saved");
        done("exec", "box", "sh", "-c", ":");
        done("rm", "-f", "box");
        after(3, () -> own.done("restore", "-d", "saved"));
    }
}
