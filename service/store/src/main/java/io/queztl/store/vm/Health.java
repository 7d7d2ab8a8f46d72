package io.queztl.store.vm;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * The results of a VM's health checks.
 *
 * @param streak the number of consecutive failures that count
 * @param log the latest results, newest last
 */
public record Health(Status status, int streak, List<Probe> log) {
    /** The state before the first check. */
    public static final Health UNKNOWN = new Health(Status.STARTING, 0, List.of());

    private static final int LOG_LENGTH = 5;

    /** The verdict. */
    public enum Status {
        /** There is no verdict yet. */
        STARTING,
        HEALTHY,
        UNHEALTHY;

        /** Returns the name in output and events. */
        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /**
     * The result of one check.
     *
     * @param status of its program; 0 for healthy, -1 if it has none
     * @param output the beginning of its output
     */
    public record Probe(Instant start, Instant end, int status, String output) {}

    /** Copies the log. */
    public Health {
        log = List.copyOf(log);
    }

    /** Returns the state for a new run. */
    Health again() {
        return new Health(Status.STARTING, 0, log);
    }

    /**
     * Returns the state after one more check.
     *
     * @param retries how many consecutive failures make the VM unhealthy
     * @param starts whether the VM is still in its start period
     */
    public Health after(Probe probe, int retries, boolean starts) {
        List<Probe> all = new ArrayList<>(log);
        all.add(probe);
        List<Probe> latest = all.subList(Math.max(all.size() - LOG_LENGTH, 0), all.size());
        if (probe.status == 0) {
            return new Health(Status.HEALTHY, 0, latest);
        }
        if (starts && status == Status.STARTING) {
            return new Health(status, streak, latest);
        }
        return new Health(streak + 1 >= retries ? Status.UNHEALTHY : status, streak + 1, latest);
    }
}
