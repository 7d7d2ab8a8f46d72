package io.queztl.api.backup;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The parts of a {@link Retention} that a user has given; null for the others. */
public record RetentionChange(
        @Nullable Integer last,
        @Nullable Integer daily,
        @Nullable Integer weekly,
        @Nullable Integer monthly) {
    /** Returns the retention in which the other parts are the present ones, or else 0. */
    public Retention over(@Nullable Retention present) {
        return new Retention(
                Objects.requireNonNullElse(last, present == null ? 0 : present.last()),
                Objects.requireNonNullElse(daily, present == null ? 0 : present.daily()),
                Objects.requireNonNullElse(weekly, present == null ? 0 : present.weekly()),
                Objects.requireNonNullElse(monthly, present == null ? 0 : present.monthly()));
    }

    /** Returns the given parts, such as {@code last 24, daily 30}. */
    @Override
    public String toString() {
        List<String> parts = new ArrayList<>();
        List<String> names = List.of("last", "daily", "weekly", "monthly");
        List<@Nullable Integer> counts = Arrays.asList(last, daily, weekly, monthly);
        for (int i = 0; i < names.size(); i++) {
            if (counts.get(i) instanceof Integer count) {
                parts.add(names.get(i) + " " + count);
            }
        }
        return String.join(", ", parts);
    }
}
