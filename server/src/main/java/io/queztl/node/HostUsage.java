package io.queztl.node;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * What a VM's process takes of the host, as Linux counts it (proc(5)).
 *
 * @param cpuSeconds of all its threads since it began
 * @param residentBytes memory that it has now
 */
public record HostUsage(double cpuSeconds, long residentBytes) {
    /** Linux counts time for programs in hundredths of a second, whatever it does inside. */
    private static final double TICKS = 100;

    private static final int PAGE = 4096;

    /**
     * That of a process.
     *
     * @throws IOException if it has ended
     */
    public static HostUsage of(long pid) throws IOException {
        String stat = Files.readString(Path.of("/proc/" + pid + "/stat"));
        // Behind the name, which may have anything in it, the third field comes first.
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        String[] pages = Files.readString(Path.of("/proc/" + pid + "/statm")).split(" ");
        return new HostUsage(
                (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / TICKS,
                Long.parseLong(pages[1]) * PAGE);
    }
}
