package io.queztl.e2e.operation;

import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** What a volume must have. Each write gives it a number that no other write has. */
final class Volume {
    final String name;
    final boolean disk;

    /** Null unless it was restored with a VM under that VM's own name. */
    final @Nullable Origin origin;

    /** When each value was certainly replaced; {@link Instant#MAX} if it may still be there. */
    private final Map<Long, Instant> values = new HashMap<>();

    /** The volume of a backup, and the name of that backup's VM. */
    record Origin(Volume volume, String vm) {}

    Volume(String name, boolean disk, long value, @Nullable Origin origin) {
        this.name = name;
        this.disk = disk;
        this.origin = origin;
        writing(value);
    }

    /** Records a write that may fail at any point. */
    void writing(long value) {
        values.put(value, Instant.MAX);
    }

    /** Records that a write has succeeded. */
    void written(long value, Instant now) {
        values.replaceAll((_, until) -> until.equals(Instant.MAX) ? now : until);
        writing(value);
    }

    /** Returns the values that it may have had since some time. */
    Set<Long> since(Instant time) {
        Set<Long> possible = new TreeSet<>(values.keySet());
        possible.removeIf(value -> values.getOrDefault(value, Instant.MAX).isBefore(time));
        return possible;
    }

    Set<Long> current() {
        return since(Instant.MAX);
    }
}
