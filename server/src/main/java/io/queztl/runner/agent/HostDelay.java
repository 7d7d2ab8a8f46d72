package io.queztl.runner.agent;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * How long a vCPU of this process has waited for a CPU of the host, as Linux counts it (schedstat
 * in proc(5)): time that no guest can be blamed for.
 */
public final class HostDelay {
    private static final String VCPU = "queztl-vcpu-";

    private HostDelay() {}

    /** That of the one that has waited longest, since it began; 0 where nobody counts. */
    public static long nanos() {
        long most = 0;
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(Path.of("/proc/self/task"))) {
            for (Path thread : threads) {
                most = Math.max(most, of(thread));
            }
        } catch (IOException e) {
            return 0;
        }
        return most;
    }

    private static long of(Path thread) {
        try {
            if (!Files.readString(thread.resolve("comm")).startsWith(VCPU)) {
                return 0;
            }
            String[] fields = Files.readString(thread.resolve("schedstat")).strip().split(" ");
            return fields.length < 2 ? 0 : Long.parseLong(fields[1]);
        } catch (IOException e) {
            return 0; // it has just ended
        }
    }
}
