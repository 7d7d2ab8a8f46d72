package io.queztl.cluster.group;

import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.cluster.group.Sighting.Condition;
import io.queztl.store.vm.Health;
import io.queztl.store.vm.LogReader;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Objects;

/** Reads the condition of a group's VM from its files, so that a VM that hangs delays nothing. */
final class Symptoms {
    private static final int MAX_QUOTE = 200;

    private Symptoms() {}

    /** Returns the condition of a VM whose start has returned. */
    static Sighting of(StoredVm vm, Home home) {
        if (!vm.running()) {
            VmRun run = vm.run();
            String end =
                    run == null || run.status() == null
                            ? "its process was killed"
                            : "it ended with status " + run.status();
            return Sighting.of(Condition.FAILED, end + lastOutput(vm, home));
        }
        Health health = Objects.requireNonNullElse(vm.health(), Health.UNKNOWN);
        String check = health.log().isEmpty() ? "" : quote(health.log().getLast().output());
        return switch (health.status()) {
            case STARTING ->
                    Sighting.of(Condition.STARTING, "its health check has not passed" + check);
            case HEALTHY -> Sighting.of(Condition.HEALTHY, "");
            case UNHEALTHY -> Sighting.of(Condition.FAILED, "it is unhealthy" + check);
        };
    }

    /** The log is deleted with the VM, so this is all that explains its end. */
    private static String lastOutput(StoredVm vm, Home home) {
        try (LogReader log = LogReader.of(vm.id(), home)) {
            if (log == null) {
                return "";
            }
            byte[] bytes = new byte[MAX_QUOTE];
            log.tailBytes(MAX_QUOTE);
            return quote(
                    new String(bytes, 0, Math.max(log.read(bytes), 0), StandardCharsets.UTF_8));
        } catch (IOException | CommandException e) {
            return "";
        }
    }

    /** Returns the last line of a guest's output in parentheses, without control characters. */
    private static String quote(String output) {
        String text = output.strip();
        String line = text.substring(text.lastIndexOf('\n') + 1);
        return line.isEmpty() ? "" : " (\"%s\")".formatted(clause(line, MAX_QUOTE));
    }

    /** Returns the message of a failure as a clause. */
    static String clause(Throwable failure) {
        String message =
                failure instanceof CommandException || failure instanceof IOException
                        ? String.valueOf(failure.getMessage())
                        : failure.toString();
        return clause(message, 3 * MAX_QUOTE).replaceFirst("[.]$", "");
    }

    private static String clause(String text, int most) {
        return text.codePoints()
                .limit(most)
                .map(c -> Character.isISOControl(c) ? ' ' : c)
                .collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append)
                .toString();
    }
}
