package io.queztl.e2e.operation;

import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;

/** Remembers how far the hosts' clocks have been from this JVM's. */
final class Clocks {
    /** Until when some host had an offset, in this JVM's time. */
    private final Map<Duration, Instant> offsets = new HashMap<>();

    /** The time that has been skipped on all hosts. */
    Duration skipped = Duration.ZERO;

    /** Records the offsets that the hosts have from now on. */
    void set(Collection<Duration> current) {
        offsets.replaceAll((_, until) -> until.equals(Instant.MAX) ? Instant.now() : until);
        current.forEach(offset -> offsets.put(offset, Instant.MAX));
    }

    /** Returns the latest date that a host can have seen since some time. */
    Instant latest(Instant since) {
        return offsets.entrySet().stream()
                .filter(each -> each.getValue().isAfter(since))
                .map(each -> Instant.now().plus(each.getKey()))
                .max(Comparator.naturalOrder())
                .orElseThrow();
    }

    /** Returns when a host saw a date. Offsets differ by more than a run takes. */
    Instant when(Instant date) {
        Instant now = Instant.now();
        return offsets.keySet().stream()
                .map(date::minus)
                .min(Comparator.comparing(time -> Duration.between(time, now).abs()))
                .orElseThrow();
    }
}
