package io.queztl.base.process;

import java.math.BigDecimal;
import java.time.Duration;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Parses durations in Go's syntax, as Docker does: {@code 1m30s}. */
public final class Durations {
    private static final Pattern PART =
            Pattern.compile("([0-9]+\\.?[0-9]*|\\.[0-9]+)([mn]s|[hms])");

    private static final Map<String, Long> UNITS =
            Map.of(
                    "ns", 1L,
                    "ms", 1_000_000L,
                    "s", 1_000_000_000L,
                    "m", 60_000_000_000L,
                    "h", 3_600_000_000_000L);

    private static final long MAX_NANOS = Duration.ofDays(36_500).toNanos();

    private Durations() {}

    /** Parses a duration of at most 100 years; returns null if the text is invalid. */
    public static @Nullable Duration parse(String text) {
        Matcher part = PART.matcher(text);
        BigDecimal all = BigDecimal.ZERO;
        int end = 0;
        while (part.find() && part.start() == end) {
            BigDecimal unit = BigDecimal.valueOf(UNITS.getOrDefault(part.group(2), 1L));
            all = all.add(new BigDecimal(part.group(1)).multiply(unit));
            end = part.end();
        }
        return end == 0 || end < text.length() || all.compareTo(BigDecimal.valueOf(MAX_NANOS)) > 0
                ? null
                : Duration.ofNanos(all.longValue());
    }
}
