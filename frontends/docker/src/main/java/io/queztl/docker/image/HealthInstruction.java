package io.queztl.docker.image;

import io.queztl.base.process.Durations;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.dockerfile.Lexer;
import io.queztl.docker.http.DockerException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** {@code HEALTHCHECK}: the command that checks an image's program, and its timing. */
final class HealthInstruction {
    private static final Pattern COMMAND =
            Pattern.compile("(?s)(NONE)\\s*|CMD\\s+(.+)", Pattern.CASE_INSENSITIVE);

    /** The configuration's key for each flag. */
    private static final Map<String, String> TIMES =
            Map.of(
                    "interval", "Interval",
                    "timeout", "Timeout",
                    "start-period", "StartPeriod",
                    "start-interval", "StartInterval");

    private static final long LEAST_NANOS = 1_000_000;

    private HealthInstruction() {}

    /** The {@code Healthcheck} object of the image's configuration, with times in nanoseconds. */
    static Map<String, Object> read(Instruction each, Lexer lexer) throws DockerException {
        Matcher command = COMMAND.matcher(each.text());
        if (!command.matches()) {
            throw DockerException.invalid(
                    "Unknown type in HEALTHCHECK (try CMD or NONE): '%s'".formatted(each.text()));
        }
        if (command.group(1) != null) {
            if (!each.flags().isEmpty()) {
                throw DockerException.invalid("HEALTHCHECK NONE takes no flags");
            }
            return Map.of("Test", List.of("NONE"));
        }
        Map<String, Object> health = new LinkedHashMap<>();
        List<String> array = Instruction.array(command.group(2));
        if (array == null) {
            health.put("Test", List.of("CMD-SHELL", command.group(2)));
        } else {
            List<String> test = new ArrayList<>(List.of("CMD"));
            test.addAll(array);
            health.put("Test", test);
        }
        for (String flag : each.flags().keySet()) {
            String value = lexer.flag(each, flag);
            String time = TIMES.get(flag);
            if (time != null) {
                health.put(time, nanos(flag, value));
            } else if (flag.equals("retries")) {
                if (!value.matches("[0-9]{1,9}")) {
                    throw DockerException.invalid(
                            "--retries takes a number that is not negative, not '%s'"
                                    .formatted(value));
                }
                health.put("Retries", Long.valueOf(value));
            } else {
                throw DockerException.invalid("Unknown flag: %s".formatted(flag));
            }
        }
        return health;
    }

    private static long nanos(String flag, String text) throws DockerException {
        Duration time = Durations.parse(text);
        if (time == null) {
            throw DockerException.invalid(
                    "--%s takes a time such as 1m30s, not '%s'".formatted(flag, text));
        }
        if (!time.isZero() && time.toNanos() < LEAST_NANOS) {
            throw DockerException.invalid(
                    "Interval \"%s\" cannot be less than 1ms".formatted(flag));
        }
        return time.toNanos();
    }
}
