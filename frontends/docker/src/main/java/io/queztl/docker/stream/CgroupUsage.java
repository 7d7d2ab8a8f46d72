package io.queztl.docker.stream;

import io.queztl.api.request.GuestOutput;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.linux.UsableMemory;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What the cgroup of a container uses in the guest.
 *
 * @param tasks processes and threads
 * @param details the lines of {@code memory.stat}, from which clients subtract the page cache
 */
record CgroupUsage(long memoryBytes, long limitBytes, long tasks, Map<String, Long> details) {
    private static final String SCRIPT =
            "cd /sys/fs/cgroup && exec /dev/.queztl/busybox cat memory.current memory.max pids.current memory.stat";

    private static final int TIMEOUT_SECONDS = 10;
    private static final int MAX_DETAILS = 256;
    private static final Pattern TOTALS =
            Pattern.compile("([0-9]{1,18})\n([0-9]{1,18}|max)\n([0-9]{1,18})\n");
    private static final Pattern DETAIL = Pattern.compile("(?m)^(\\w{1,64}) ([0-9]{1,18})$");

    /** Asks the guest; null if it is paused, does not answer, or has no such cgroup. */
    static @Nullable CgroupUsage read(Containers containers, Container container)
            throws InterruptedException {
        GuestOutput printed = new GuestOutput();
        FutureTask<Integer> script =
                new FutureTask<>(() -> containers.runScript(container, SCRIPT, null, printed));
        Thread.ofVirtual().name("queztl-docker-stats").start(script);
        try {
            return script.get(TIMEOUT_SECONDS, TimeUnit.SECONDS) == 0
                    ? parse(printed.toString(StandardCharsets.US_ASCII))
                    : null;
        } catch (ExecutionException | TimeoutException e) {
            return null;
        } finally {
            script.cancel(true);
        }
    }

    /** Reads the untrusted output of the script; null if it is malformed. */
    static @Nullable CgroupUsage parse(String output) {
        Matcher totals = TOTALS.matcher(output);
        if (!totals.lookingAt()) {
            return null;
        }
        Map<String, Long> details = new TreeMap<>();
        DETAIL.matcher(output)
                .results()
                .limit(MAX_DETAILS)
                .forEach(line -> details.put(line.group(1), Long.parseLong(line.group(2))));
        return new CgroupUsage(
                Long.parseLong(totals.group(1)),
                totals.group(2).equals("max")
                        ? UsableMemory.measure().totalBytes()
                        : Long.parseLong(totals.group(2)),
                Math.max(0, Long.parseLong(totals.group(3)) - 1), // without the script
                details);
    }
}
