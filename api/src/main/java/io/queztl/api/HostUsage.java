package io.queztl.api;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The host resources that a VM's process uses, as Linux counts them (proc(5)).
 *
 * @param cpuSeconds of all its threads since it started
 * @param residentBytes its resident memory
 */
public record HostUsage(double cpuSeconds, long residentBytes) {
    /** Linux reports CPU time in hundredths of a second, whatever its internal tick rate. */
    private static final double TICKS = 100;

    private static final int PAGE = 4096;

    /**
     * Reads the usage of a process.
     *
     * @throws IOException if it has ended
     */
    public static HostUsage of(long pid) throws IOException {
        String stat = Files.readString(Path.of("/proc/" + pid + "/stat"));
        // The name may contain any character; field 3 is the first one after it.
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        String[] pages = Files.readString(Path.of("/proc/" + pid + "/statm")).split(" ");
        return new HostUsage(
                (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / TICKS,
                Long.parseLong(pages[1]) * PAGE);
    }
}
