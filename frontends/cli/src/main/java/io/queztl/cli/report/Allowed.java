package io.queztl.cli.report;

import io.queztl.base.Secret;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The strings of each JSON document that a report may have. Any other string is hidden, so a new
 * member stays out until it is listed here. Names of members, numbers and flags are always shown.
 */
enum Allowed {
    VM_INFO(
            """
            name|state|reason|ports|id|created|started|ended|outcome|restart|health|node|image
            |accelerator|acceleratorReason|confinement|checkpoint/\\w+
            """),
    /** {@code spec.json}. */
    DESCRIPTION(
            """
            name|cpuModel|accelerator|nodes/transport|inspection/check|mounts/.+
            |guest(/origin)?/(kind|image|name|pull|persist|kernel|initrd|firmware|variables|snapshot
                |linux/kernel|changes/user
                |surroundings/(folders|shared|relay/ports|process/(ulimits|stopSignal|\\w+Capabilities)))
            |(devices|slots/device)/(kind|location|format|serial|volume|mac|folder|tag|protocol|fill
                |backend|viewer|address|action|name|socket
                |link/(kind|name|bridge|networks/(network|address)|options/(subnet|forwards/host)))
            """),
    /** {@code vm.json}. */
    METADATA("created|restart"),
    /** {@code run.json}. */
    RUN("started|ended|outcome"),
    EVENT("time|event|id|name|image|node|message"),
    /** Subjects and messages have the command lines of {@code exec}, and labels. */
    AUDIT_ENTRY("time|action|result"),
    CLUSTER("id|self|leader|nodes/(name|address|role|version|problem)");

    private final Pattern paths;

    /**
     * @param paths matches the names that lead to a string, joined by '/'; arrays add nothing
     */
    Allowed(String paths) {
        this.paths = Pattern.compile(paths, Pattern.COMMENTS);
    }

    /** Returns a copy of a parsed document without the strings that are not allowed. */
    @Nullable Object filter(@Nullable Object document) {
        return filter(document, "");
    }

    private @Nullable Object filter(@Nullable Object value, String path) {
        return switch (value) {
            case Map<?, ?> members -> {
                Map<String, @Nullable Object> copy = new LinkedHashMap<>();
                members.forEach((name, each) ->
                        copy.put(
                                String.valueOf(name),
                                filter(each, (path.isEmpty() ? "" : path + "/") + name)));
                yield copy;
            }
            case List<?> elements -> elements.stream().map(each -> filter(each, path)).toList();
            case String text ->
                    text.isEmpty() || paths.matcher(path).matches() ? text : Secret.HIDDEN;
            case null, default -> value;
        };
    }
}
