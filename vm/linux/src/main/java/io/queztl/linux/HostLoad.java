package io.queztl.linux;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.OptionalInt;

/** How busy the host is at this moment. */
public final class HostLoad {
    private static final int CPUS = Runtime.getRuntime().availableProcessors();

    private HostLoad() {}

    /** Returns this process's CPUs less the runnable threads of the whole host, if it tells. */
    public static OptionalInt freeCpus() {
        try (InputStream in = new FileInputStream("/proc/loadavg")) {
            byte[] bytes = new byte[128];
            return freeCpus(
                    new String(bytes, 0, Math.max(0, in.read(bytes)), StandardCharsets.ISO_8859_1),
                    CPUS);
        } catch (IOException e) {
            return OptionalInt.empty();
        }
    }

    /** The line's fourth field has the threads that can run, a slash, and all threads. */
    static OptionalInt freeCpus(String line, int cpus) {
        try {
            int slash = line.indexOf('/');
            int runnable = Integer.parseInt(line, line.lastIndexOf(' ', slash) + 1, slash, 10);
            // The caller runs, so 0 is made up.
            return runnable == 0 ? OptionalInt.empty() : OptionalInt.of(cpus - runnable);
        } catch (IndexOutOfBoundsException | NumberFormatException e) {
            return OptionalInt.empty();
        }
    }
}
