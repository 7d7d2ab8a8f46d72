package io.queztl.store.vm;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * What {@code HealthCheck}s have said of a VM.
 *
 * @param streak how many have failed in a row, of those that count
 * @param log the latest, the newest last
 */
public record Health(Status status, int streak, List<Probe> log) {
    /** Before the first one. */
    public static final Health UNKNOWN = new Health(Status.STARTING, 0, List.of());

    private static final int KEPT = 5;

    /** What that makes of it. */
    public enum Status {
        /** Nobody can say yet. */
        STARTING,
        HEALTHY,
        UNHEALTHY;

        /** As people and programs are told it. */
        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /**
     * One check.
     *
     * @param status of its program; 0 for well, -1 if it has none
     * @param output the beginning of what it has printed
     */
    public record Probe(Instant start, Instant end, int status, String output) {}

    /** The log stays as it is now. */
    public Health {
        log = List.copyOf(log);
    }

    /** The same VM, which starts again. */
    Health again() {
        return new Health(Status.STARTING, 0, log);
    }

    /**
     * The same VM after one more check.
     *
     * @param retries how many have to fail
     * @param starts whether the VM has the time yet that it was given to start
     */
    public Health after(Probe probe, int retries, boolean starts) {
        List<Probe> all = new ArrayList<>(log);
        all.add(probe);
        List<Probe> latest = all.subList(Math.max(all.size() - KEPT, 0), all.size());
        if (probe.status == 0) {
            return new Health(Status.HEALTHY, 0, latest);
        }
        if (starts && status == Status.STARTING) {
            return new Health(status, streak, latest);
        }
        return new Health(streak + 1 >= retries ? Status.UNHEALTHY : status, streak + 1, latest);
    }
}
