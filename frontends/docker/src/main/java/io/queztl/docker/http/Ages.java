package io.queztl.docker.http;

import io.queztl.base.process.Durations;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeParseException;
import org.jspecify.annotations.Nullable;

/** Parses and formats times as Docker's clients do. */
public final class Ages {
    /** Docker's timestamp for an event that has not happened. */
    public static final String NEVER = "0001-01-01T00:00:00Z";

    private Ages() {}

    /**
     * Parses seconds since 1970, an ISO 8601 time or date, or an age such as {@code 24h}; null if
     * the text is none of these.
     */
    public static @Nullable Instant time(String text) {
        if (text.matches("[0-9]{1,11}(\\.[0-9]{1,9})?")) {
            int dot = text.indexOf('.');
            String fraction = dot < 0 ? "" : text.substring(dot + 1);
            return Instant.ofEpochSecond(
                    Long.parseLong(dot < 0 ? text : text.substring(0, dot)),
                    Long.parseLong((fraction + "000000000").substring(0, 9)));
        }
        Duration ago = Durations.parse(text);
        if (ago != null) {
            return Instant.now().minus(ago);
        }
        try {
            if (text.matches("[^T]*")) {
                return LocalDate.parse(text).atStartOfDay(ZoneId.systemDefault()).toInstant();
            }
            return text.matches(".*(Z|[+-][0-9]{2}:?[0-9]{2})")
                    ? OffsetDateTime.parse(text).toInstant()
                    : LocalDateTime.parse(text).atZone(ZoneId.systemDefault()).toInstant();
        } catch (DateTimeParseException e) {
            return null;
        }
    }

    /** The time since an instant, such as {@code 3 minutes}. */
    public static String since(Instant then) {
        Duration age = Duration.between(then, Instant.now());
        long seconds = Math.max(age.toSeconds(), 0);
        if (seconds < 1) {
            return "Less than a second";
        }
        if (seconds < 2) {
            return "1 second";
        }
        if (seconds < 60) {
            return seconds + " seconds";
        }
        long minutes = seconds / 60;
        if (minutes < 2) {
            return "About a minute";
        }
        if (minutes < 60) {
            return minutes + " minutes";
        }
        long hours = Math.round(minutes / 60.0);
        if (hours < 2) {
            return "About an hour";
        }
        if (hours < 48) {
            return hours + " hours";
        }
        long days = hours / 24;
        if (days < 14) {
            return days + " days";
        }
        return days < 60
                ? days / 7 + " weeks"
                : days < 730 ? days / 30 + " months" : days / 365 + " years";
    }
}
