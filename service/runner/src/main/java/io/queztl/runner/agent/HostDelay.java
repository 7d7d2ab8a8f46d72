package io.queztl.runner.agent;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Measures how long this process's vCPUs have waited for a host CPU (schedstat in proc(5)). Such
 * time does not count towards a guest's timeouts.
 */
public final class HostDelay {
    private static final String VCPU = "queztl-vcpu-";

    private HostDelay() {}

    /** Returns the longest total wait of any vCPU thread; 0 if the kernel does not count it. */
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
            return 0; // the thread has just ended
        }
    }
}
