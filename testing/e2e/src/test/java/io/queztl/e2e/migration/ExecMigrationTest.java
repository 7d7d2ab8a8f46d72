package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.cluster.ClusterFixture;
import io.queztl.node.DemoCluster;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** {@code queztl exec} while its VM migrates. */
@LongTest
class ExecMigrationTest extends ClusterFixture {
    private static final int CHUNK = 1 << 12;

    @Test
    void busyPipeThroughTheGuest_losesNothingInMigrations() throws Exception {
        node(1).done(
                        "run",
                        "-d",
                        "--name",
                        "pipe",
                        "--node",
                        "node1",
                        "-m",
                        "192M",
                        "--exec",
                        "sleep 100000");
        Process cat =
                node(1).builder("exec", "-i", "pipe", "sh", "-c", "cat; exit 7")
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        try {
            AtomicBoolean enough = new AtomicBoolean();
            AtomicLong verified = new AtomicLong();
            FutureTask<Long> written = start(() -> write(cat.getOutputStream(), enough));
            FutureTask<Long> read = start(() -> verify(cat.getInputStream(), verified));
            for (int i = 0; i <= Integer.getInteger("queztl.test.migrations", 2); i++) {
                if (i > 0) {
                    node(1).done("migrate", "pipe", DemoCluster.name(1 + i % 3));
                }
                long before = verified.get();
                await("output").until(() -> verified.get() > before + 10 || read.isDone());
            }
            enough.set(true);
            assertThat(read.get()).isEqualTo(written.get());
            assertThat(cat.waitFor()).isEqualTo(7);
        } finally {
            cat.destroyForcibly();
        }
    }

    private static FutureTask<Long> start(Callable<Long> work) {
        FutureTask<Long> task = new FutureTask<>(work);
        Thread.ofPlatform().daemon().start(task);
        return task;
    }

    /** Returns how many chunks of random bytes it has written. */
    private static long write(OutputStream pipe, AtomicBoolean enough) throws Exception {
        Random random = new Random(1);
        byte[] chunk = new byte[CHUNK];
        long count = 0;
        try (pipe) {
            for (; !enough.get(); count++) {
                random.nextBytes(chunk);
                pipe.write(chunk);
                pipe.flush();
                Thread.sleep(2);
            }
        }
        return count;
    }

    private static long verify(InputStream pipe, AtomicLong verified) throws IOException {
        Random random = new Random(1);
        byte[] expected = new byte[CHUNK];
        for (byte[] chunk = pipe.readNBytes(CHUNK);
                chunk.length > 0;
                chunk = pipe.readNBytes(CHUNK)) {
            random.nextBytes(expected);
            assertThat(Arrays.mismatch(chunk, expected))
                    .as("first difference in chunk %d", verified.get())
                    .isEqualTo(-1);
            verified.incrementAndGet();
        }
        return verified.get();
    }
}
