package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * What a JVM holds, for tests that look for leaks.
 *
 * @param heapBytes what its objects take, without garbage
 * @param peakBytes the most that it has had of the host's memory
 */
public record Held(long files, long threads, long heapBytes, long peakBytes) {
    public static Held by(long pid) throws Exception {
        String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
        String total =
                Tool.run(jcmd, "" + pid, "GC.class_histogram").strip().lines().toList().getLast();
        assertThat(total).startsWith("Total ");
        Path process = Path.of("/proc/" + pid);
        String peak =
                Files.readString(process.resolve("status"))
                        .replaceFirst("(?s).*VmHWM:\\s*(\\d+) kB.*", "$1");
        return new Held(
                count(process.resolve("fd")),
                count(process.resolve("task")),
                Long.parseLong(total.split(" +")[2]),
                Long.parseLong(peak) << 10);
    }

    private static long count(Path folder) throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            return files.count();
        }
    }

    /** It is no more than earlier, but for so many bytes, and so many files and threads. */
    public void checkBeside(Held before, long bytes, int spare) {
        assertThat(heapBytes).as("heap").isLessThanOrEqualTo(before.heapBytes + bytes);
        assertThat(files).as("files").isLessThanOrEqualTo(before.files + spare);
        assertThat(threads).as("threads").isLessThanOrEqualTo(before.threads + spare);
    }
}
