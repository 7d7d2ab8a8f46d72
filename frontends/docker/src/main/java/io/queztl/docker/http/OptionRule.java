package io.queztl.docker.http;

import io.queztl.base.json.JsonObject;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A row of the {@link OptionTable}: what the engine does with one field of a request.
 *
 * @param field {@code ?name} for a query parameter, else a path in the body
 * @param option what the user has typed, such as {@code --dns}; empty if there is no such option
 * @param when the values that the row is for; empty for all
 * @param advice the reason and the way out; empty if the field is applied
 */
public record OptionRule(
        Verdict verdict, String field, String option, List<String> when, String advice) {
    private static final int LONGEST_VALUE = 200;

    /** How a field is treated. */
    public enum Verdict {
        APPLIED,
        WARNED,
        REFUSED
    }

    /** This rule, applied to a member of a nested object. */
    OptionRule below(String prefix) {
        return new OptionRule(verdict, prefix + "." + field, option, when, advice);
    }

    OptionRule with(String message) {
        return new OptionRule(verdict, field, option, when, message);
    }

    /**
     * The warning or error for a value; null if the rule does not apply to it.
     *
     * @param siblings the object that the value is a member of
     */
    @Nullable String objection(@Nullable Object value, JsonObject siblings) {
        if (verdict == Verdict.APPLIED || !JsonObject.isNonZero(value)) {
            return null;
        }
        if (when.isEmpty()) {
            return message("");
        }
        if (when.getFirst().equals("without")) {
            return JsonObject.isNonZero(siblings.members().get(when.getLast()))
                    ? null
                    : message("");
        }
        boolean negated = when.getFirst().equals("not");
        List<String> patterns = when.subList(negated ? 1 : 0, when.size());
        for (Object each : value instanceof List<?> list ? list : List.of(String.valueOf(value))) {
            String text = String.valueOf(each);
            if (patterns.stream().anyMatch(pattern -> matches(pattern, text)) != negated) {
                return message(" " + shortened(text));
            }
        }
        return null;
    }

    /** Whether a text is the pattern, in which {@code *} stands for anything; in linear time. */
    private static boolean matches(String pattern, String text) {
        List<String> parts = List.of(pattern.split(Pattern.quote("*"), -1));
        if (parts.size() == 1) {
            return text.equals(pattern);
        }
        int at = text.startsWith(parts.getFirst()) ? parts.getFirst().length() : -1;
        for (String part : parts.subList(1, parts.size() - 1)) {
            int found = at < 0 ? -1 : text.indexOf(part, at);
            at = found < 0 ? -1 : found + part.length();
        }
        return at >= 0 && text.substring(at).endsWith(parts.getLast());
    }

    /** A client's text at a length that fits into a message. */
    static String shortened(String text) {
        return text.length() > LONGEST_VALUE ? text.substring(0, LONGEST_VALUE) + "..." : text;
    }

    /** The field as the API's reference names it. */
    public String name() {
        return field.startsWith("?") ? field.substring(1) : field;
    }

    private String message(String value) {
        String subject =
                option.isEmpty() ? name() + value : "%s%s (%s)".formatted(option, value, name());
        return "%s %s: %s"
                .formatted(
                        subject,
                        verdict == Verdict.REFUSED ? "is not supported" : "is not applied",
                        advice);
    }
}
