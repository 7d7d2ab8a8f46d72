package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.daemon.OwnDaemon;
import io.queztl.e2e.support.AtOnce;
import io.queztl.e2e.support.Held;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Soak;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Many containers, much data and clients that vanish: the daemon keeps none of it. */
@LongTest
@OwnDaemon
@Timeout(4 * 3600)
class DockerLoadTest extends DockerFixture {
    private static final int AT_ONCE = 20;
    private static final int IN_A_ROW = 500;

    /** Of a container's events, the last thousand of which are remembered. */
    private static final long KEPT_BYTES = 4_000;

    /** Less than what passes, so that nothing is held as a whole. */
    private static final long PASSING_BYTES = 90 << 20;

    private void echo(int number) throws Exception {
        assertThat(done("run", "--rm", image, "sh", "-c", "echo " + number))
                .isEqualTo(number + "\n");
    }

    private void checkNothingIsLeft() throws Exception {
        assertThat(done("ps", "-aq")).isEmpty();
        assertThat(own.done("ps", "-aq")).isEmpty();
        try (Stream<Path> left = Files.list(folder.resolve("queztl/vms"))) {
            assertThat(left.map(each -> each.getFileName().toString()))
                    .noneMatch(name -> name.matches("[0-9a-f]{64}|\\.new-.*|\\.old-.*"));
        }
    }

    @Test
    @Soak
    void manyContainers_leaveNothing() throws Exception {
        echo(0);
        AtOnce.run(
                AT_ONCE, AT_ONCE, n -> done("run", "-d", "--name=c" + n, image, "sleep", "9999"));
        assertThat(done("ps", "-q")).hasLineCount(AT_ONCE);
        AtOnce.run(
                AT_ONCE,
                AT_ONCE,
                n -> {
                    assertThat(done("exec", "c" + n, "sh", "-c", "echo " + n)).isEqualTo(n + "\n");
                    done("rm", "-f", "c" + n);
                });
        Held before = Held.by(daemon.pid());
        AtOnce.run(1, IN_A_ROW, this::echo);
        Held after = Held.by(daemon.pid());
        System.out.printf("before %d containers: %s%nafter them: %s%n", IN_A_ROW, before, after);
        after.checkBeside(before, IN_A_ROW * KEPT_BYTES, AT_ONCE);
        checkNothingIsLeft();
    }

    @Test
    void muchData_passesWithoutBeingHeld() throws Exception {
        echo(0);
        long start = Held.by(daemon.pid()).peakBytes();
        long bytes = 1_000_000_000;
        String print = "/bin/busybox yes " + "x".repeat(999) + " | head -c " + bytes;
        Process loud = builder("run", "--name=loud", image, "sh", "-c", print).start();
        try (InputStream out = loud.getInputStream()) {
            assertThat(out.transferTo(OutputStream.nullOutputStream())).isEqualTo(bytes);
        }
        assertThat(loud.waitFor()).isZero();
        assertThat(done("logs", "--tail", "1", "loud")).isEqualTo("x".repeat(999) + "\n");
        done("rm", "loud");

        byte[] data = new byte[100_000_000];
        new Random(1).nextBytes(data);
        Path file = Files.write(folder.resolve("large"), data);
        Path back = folder.resolve("back");
        done("run", "-d", "--name=a", image, "sleep", "9999");
        done("cp", file.toString(), "a:/large");
        done("cp", "a:/large", back.toString());
        assertThat(Files.mismatch(file, back)).isEqualTo(-1);
        done("rm", "-f", "a");

        long peak = Held.by(daemon.pid()).peakBytes();
        System.out.printf("the daemon had %d MiB at most, %d before%n", peak >> 20, start >> 20);
        assertThat(peak).isLessThan(start + PASSING_BYTES);
        checkNothingIsLeft();
    }

    @Test
    void clientsThatVanish_leaveNothing() throws Exception {
        done("run", "-d", "--name=a", image, "sh", "-c", "while :; do echo on; sleep 0.1; done");
        String[][] streams = {
            {"logs", "-f", "a"},
            {"attach", "--sig-proxy=false", "a"},
            {"exec", "a", "/bin/busybox", "yes"},
            {"stats", "a"},
            {"export", "a"}
        };
        AtOnce.Work vanish =
                number -> {
                    Process client = builder(streams[number % streams.length]).start();
                    assertThat(client.getInputStream().read()).isNotNegative();
                    client.destroyForcibly().waitFor();
                };
        AtOnce.run(1, streams.length, vanish);
        Held before = Held.by(daemon.pid());
        AtOnce.run(1, 6 * streams.length, vanish);
        assertThat(done("exec", "a", "sh", "-c", "echo here")).isEqualTo("here\n");
        // What a stream has goes when there is something to write to it again.
        Held after =
                await("the end of the streams")
                        .pollInterval(Duration.ofSeconds(1))
                        .until(() -> Held.by(daemon.pid()), held -> held.files() <= before.files());
        after.checkBeside(before, 1 << 20, AT_ONCE);
        assertThat(done("top", "a")).doesNotContain("yes");
        done("rm", "-f", "a");
        checkNothingIsLeft();
    }
}
