package io.queztl.api.backup;

import io.queztl.base.CommandException;
import java.time.DayOfWeek;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/**
 * Which backups of one VM stay: the newest {@code last}, and the newest of each of the last so many
 * days, weeks and months that have a backup. Days are those of UTC.
 */
public record Retention(int last, int daily, int weekly, int monthly) {
    /** Refuses a retention that keeps nothing. */
    public Retention {
        if ((last | daily | weekly | monthly) <= 0) {
            throw CommandException.usage(
                    "the numbers of backups to keep cannot be negative, and one must be at least 1; try --keep-last 7.");
        }
    }

    /** Returns a change that gives the parts which are not 0. */
    public RetentionChange nonZero() {
        return new RetentionChange(
                last == 0 ? null : last,
                daily == 0 ? null : daily,
                weekly == 0 ? null : weekly,
                monthly == 0 ? null : monthly);
    }

    /** Returns whether it has a part that a change does not give. */
    public boolean exceeds(RetentionChange given) {
        return (last > 0 && given.last() == null)
                || (daily > 0 && given.daily() == null)
                || (weekly > 0 && given.weekly() == null)
                || (monthly > 0 && given.monthly() == null);
    }

    /** Returns the times of the backups that stay. */
    public Set<Instant> select(List<Instant> times) {
        Set<Instant> kept = new HashSet<>();
        kept.addAll(newest(times, last, time -> time));
        kept.addAll(newest(times, daily, Retention::day));
        kept.addAll(newest(times, weekly, time -> day(time).with(DayOfWeek.MONDAY)));
        kept.addAll(newest(times, monthly, time -> day(time).withDayOfMonth(1)));
        return kept;
    }

    private static LocalDate day(Instant time) {
        return LocalDate.ofInstant(time, ZoneOffset.UTC);
    }

    private static Collection<Instant> newest(
            List<Instant> times, int count, Function<Instant, Object> period) {
        Map<Object, Instant> found = new HashMap<>();
        for (Instant time : times.stream().sorted(Comparator.reverseOrder()).toList()) {
            if (found.size() < count) {
                found.putIfAbsent(period.apply(time), time);
            }
        }
        return found.values();
    }
}
