package io.queztl.cli.common;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.Durations;
import java.time.Clock;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.temporal.TemporalAccessor;
import java.time.temporal.TemporalQueries;
import java.util.Locale;

/** Parses the times of options such as {@code --since}, in the forms that Docker accepts. */
public final class PointInTime {
    private static final DateTimeFormatter DATE =
            new DateTimeFormatterBuilder()
                    .append(DateTimeFormatter.ISO_LOCAL_DATE)
                    .optionalStart()
                    .appendLiteral('T')
                    .append(DateTimeFormatter.ISO_LOCAL_TIME)
                    .optionalEnd()
                    .optionalStart()
                    .appendOffsetId()
                    .toFormatter(Locale.ROOT);

    private PointInTime() {}

    /**
     * Parses a duration before now, seconds since 1970, or a date with an optional time and offset.
     *
     * @param option its name, for the error
     * @param clock has the zone of a date without an offset
     * @throws CommandException if the text is none of these
     */
    public static Instant parse(String option, String text, Clock clock) {
        if (Durations.parse(text) instanceof Duration ago) {
            return clock.instant().minus(ago);
        }
        if (text.matches("[0-9]{1,11}(\\.[0-9]{1,9})?")) {
            return Instant.EPOCH.plus(Duration.parse("PT" + text + "S"));
        }
        try {
            TemporalAccessor date = DATE.parse(text.replace(' ', 'T'));
            LocalTime time = date.query(TemporalQueries.localTime());
            ZoneId zone = date.query(TemporalQueries.zone());
            return ZonedDateTime.of(
                            LocalDate.from(date),
                            time == null ? LocalTime.MIDNIGHT : time,
                            zone == null ? clock.getZone() : zone)
                    .toInstant();
        } catch (DateTimeException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "%s takes a duration such as 10m, a time such as 2025-01-31T12:00:00Z, or seconds since 1970, not '%s'."
                            .formatted(option, text),
                    e);
        }
    }
}
