package io.queztl.api;

import io.queztl.linux.ProcessTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The host resources that a VM's process uses, as Linux counts them (proc(5)).
 *
 * @param cpuSeconds of its threads and its child processes since it started
 * @param residentBytes its resident memory
 */
public record HostUsage(double cpuSeconds, long residentBytes) {

    private static final int PAGE = 4096;

    /**
     * Reads the usage of a process.
     *
     * @throws IOException if it has ended
     */
    public static HostUsage of(long pid) throws IOException {
        String[] pages = Files.readString(Path.of("/proc/" + pid + "/statm")).split(" ");
        return new HostUsage(ProcessTree.cpuNanos(pid) / 1e9, Long.parseLong(pages[1]) * PAGE);
    }
}
