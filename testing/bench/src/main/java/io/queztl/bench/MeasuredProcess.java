package io.queztl.bench;

import io.queztl.bench.Measurements.Cost;
import io.queztl.linux.ProcessTree;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A process that runs items, and prints the lines that {@link Measurements} reads.
 *
 * @param label its name in messages
 * @param command its command line
 * @param limitSeconds it is killed after this time
 */
record MeasuredProcess(String label, List<String> command, long limitSeconds) {
    private static final int LINES_KEPT = 12;

    /**
     * Runs it to its end, or until the time limit.
     *
     * @param boot the item that init's first line ends; null for none
     * @param started receives the process as soon as it exists
     * @param echo receives every line
     * @throws IOException if it cannot be started or does not reach init, with its output
     */
    void run(
            @Nullable String boot,
            Measurements measurements,
            Consumer<Process> started,
            Consumer<String> echo)
            throws IOException, InterruptedException {
        measurements.start();
        long start = System.nanoTime();
        Process p =
                new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .redirectInput(Path.of("/dev/null").toFile())
                        .start();
        // Ctrl-C on the benchmark must not leave a process behind.
        Thread stopper = new Thread(p::destroyForcibly, "bench-stop");
        Runtime.getRuntime().addShutdownHook(stopper);
        Thread watchdog = watchdog(p, limitSeconds);
        Deque<String> last = new ArrayDeque<>();
        try (BufferedReader in = p.inputReader(StandardCharsets.ISO_8859_1)) {
            started.accept(p);
            String line;
            while ((line = in.readLine()) != null) {
                double wall = (System.nanoTime() - start) / 1e9;
                // Finding the descendants takes time, which must not delay the line that begins an
                // item.
                boolean timed =
                        boot != null || line.contains("BENCH begin") || line.contains("BENCH end");
                measurements.line(line, new Cost(wall, timed ? cpuSeconds(p.toHandle()) : 0), boot);
                last.addLast(line);
                if (last.size() > LINES_KEPT) {
                    last.removeFirst();
                }
                echo.accept(line);
            }
        } finally {
            watchdog.interrupt();
            p.destroyForcibly();
            p.waitFor();
            removeHook(stopper);
        }
        if (!measurements.reachedInit()) {
            throw new IOException(
                    label + " did not reach init; it printed last:\n" + String.join("\n", last));
        }
    }

    private static void removeHook(Thread stopper) throws InterruptedException {
        try {
            Runtime.getRuntime().removeShutdownHook(stopper);
        } catch (IllegalStateException shuttingDown) {
            // Waits for the JVM's end instead of starting the next process.
            Thread.sleep(Long.MAX_VALUE);
        }
    }

    private static Thread watchdog(Process p, long limitSeconds) {
        return Thread.ofPlatform()
                .daemon()
                .start(() -> {
                    try {
                        if (!p.waitFor(limitSeconds, TimeUnit.SECONDS)) {
                            p.destroyForcibly();
                        }
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                });
    }

    /** Of all threads and children that the process has or had, to 10 ms. */
    private static double cpuSeconds(ProcessHandle p) {
        try {
            return ProcessTree.cpuNanos(p.pid()) / 1e9;
        } catch (IOException e) {
            return 0; // it has ended
        }
    }
}
