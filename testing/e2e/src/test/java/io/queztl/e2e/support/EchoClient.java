package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.FutureTask;

/** Sends numbered lines to something that returns them, and fails at the first that differs. */
public final class EchoClient {
    private static final int PAUSE_MILLIS = 10;

    private final String name;
    private final FutureTask<Void> task;
    private volatile boolean stopping;
    private volatile long lines;
    private volatile long longestNanos;

    /** Starts sending. */
    public EchoClient(String name, InputStream in, OutputStream out) {
        this.name = name;
        task =
                new FutureTask<>(() -> {
                    exchange(in, out);
                    return null;
                });
        Thread.ofPlatform().daemon().name(name).start(task);
    }

    private void exchange(InputStream in, OutputStream out)
            throws IOException, InterruptedException {
        for (long number = 1; !stopping; number++) {
            String line = "%s %d %s\n".formatted(name, number, "x".repeat((int) (number % 2000)));
            long begun = System.nanoTime();
            out.write(line.getBytes(StandardCharsets.US_ASCII));
            out.flush();
            String echo = new String(in.readNBytes(line.length()), StandardCharsets.US_ASCII);
            assertThat(echo).as("line %d of %s", number, name).isEqualTo(line);
            longestNanos = Math.max(longestNanos, System.nanoTime() - begun);
            lines = number;
            Thread.sleep(PAUSE_MILLIS);
        }
    }

    /** How many lines have returned; throws if one has not. */
    public long lines() throws Exception {
        if (task.isDone()) {
            task.get();
        }
        return lines;
    }

    /** Waits for the last line. */
    public void stop() throws Exception {
        stopping = true;
        task.get();
    }

    @Override
    public String toString() {
        return "%s: %d lines, longest wait %d ms"
                .formatted(name, lines, Duration.ofNanos(longestNanos).toMillis());
    }
}
