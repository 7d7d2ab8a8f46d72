package io.queztl.dsm.memory;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.node.NodeActivity;
import io.queztl.machine.node.PageAccess;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Counts the faults of a node's vCPUs, and remembers the latest ones. */
final class FaultLog {
    private static final int KEPT = 1 << 14;
    private static final int HOTTEST = 32;

    private final long[] pages = new long[KEPT];
    private final long[] addresses = new long[KEPT];
    private final long[] rips = new long[KEPT];
    private final long[] times = new long[KEPT];
    private long reads;
    private long writes;
    private long waitNanos;

    /** Notes a fault that began at {@code start} and has just ended. */
    synchronized void add(long page, boolean write, long linear, long rip, long start) {
        int at = (int) ((reads + writes) % KEPT);
        pages[at] = page;
        addresses[at] = linear == PageAccess.NO_ADDRESS ? 0 : linear;
        rips[at] = rip;
        times[at] = System.nanoTime();
        waitNanos += times[at] - start;
        reads += write ? 0 : 1;
        writes += write ? 1 : 0;
    }

    /** Returns the counters, with the hottest pages of the last {@code nanos}. */
    synchronized NodeActivity report(
            String node, int cpus, long pushes, long foreignBytes, long nanos, GuestMemory memory) {
        long now = System.nanoTime();
        long span = nanos;
        Map<Long, int[]> countAndLast = new HashMap<>();
        long all = reads + writes;
        for (long n = all - 1; n >= 0 && now - times[(int) (n % KEPT)] <= nanos; n--) {
            int at = (int) (n % KEPT);
            countAndLast.computeIfAbsent(pages[at], _ -> new int[] {0, at})[0]++;
            if (n == all - KEPT) {
                span = now - times[at];
                break;
            }
        }
        double seconds = Math.max(span, 1) / 1e9;
        List<NodeActivity.HotPage> hottest =
                countAndLast.values().stream()
                        .sorted(Comparator.comparingInt(each -> -each[0]))
                        .limit(HOTTEST)
                        .map(each ->
                                new NodeActivity.HotPage(
                                        memory.address(pages[each[1]]),
                                        (long) Math.ceil(each[0] / seconds),
                                        addresses[each[1]],
                                        rips[each[1]]))
                        .toList();
        return new NodeActivity(
                node, cpus, reads, writes, waitNanos, pushes, foreignBytes, hottest);
    }
}
