package io.queztl.linux;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/** How busy the host is at this moment. */
public final class HostLoad {
    private static final int CPUS = Runtime.getRuntime().availableProcessors();

    private HostLoad() {}

    /** Returns this process's CPUs less the runnable threads of the whole host; -1 if unknown. */
    public static int freeCpus() {
        try (InputStream in = new FileInputStream("/proc/loadavg")) {
            byte[] bytes = new byte[128];
            String line = new String(bytes, 0, in.read(bytes), StandardCharsets.ISO_8859_1);
            int slash = line.indexOf('/');
            int runnable = Integer.parseInt(line, line.lastIndexOf(' ', slash) + 1, slash, 10);
            return runnable == 0 ? -1 : CPUS - runnable; // The caller runs, so 0 is made up.
        } catch (IOException | IndexOutOfBoundsException | NumberFormatException e) {
            return -1;
        }
    }
}
