package io.queztl.e2e.operation;

import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** A retention: the newest backups, and the newest of each of the last days that have one. */
record Keep(int last, int daily) {
    /** No retention is stated. */
    static final Keep ALL = new Keep(0, 0);

    /**
     * Returns whether a backup stays.
     *
     * @param others the times of its VM's backups
     * @param now the date of the host that applies the retention
     */
    boolean keeps(Instant backup, Collection<Instant> others, Instant now) {
        List<Instant> newer =
                others.stream().filter(time -> time.isAfter(backup) && !time.isAfter(now)).toList();
        Set<LocalDate> days = newer.stream().map(Keep::day).collect(Collectors.toSet());
        return equals(ALL)
                || newer.size() < last
                || (days.size() < daily && !days.contains(day(backup)));
    }

    private static LocalDate day(Instant time) {
        return LocalDate.ofInstant(time, ZoneOffset.UTC);
    }

    @Override
    public String toString() {
        return equals(ALL) ? "all" : last + " last and " + daily + " daily";
    }
}
