package io.queztl.docker.container;

import io.queztl.base.CommandException;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.image.StoredImages;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The label that requests a ready snapshot, and says when its container is ready.
 *
 * @param port that must be listening; 0 if the label names none
 * @param path that the port must serve by HTTP; empty if the label names none
 * @param text that the log must contain; empty if the label names none
 * @param automatic whether no start waits for a twin, and containers without exposed ports and
 *     health check are left out
 */
public record ReadyLabel(int port, String path, String text, boolean automatic) {
    public static final String NAME = "io.queztl.ready";

    /** With the value {@code true}, the first start pushes the snapshot to a registry. */
    private static final String PUSH = NAME + ".push";

    /**
     * Whether the client asks for a push. An image cannot: a snapshot has the container's secrets.
     */
    public static boolean asksForPush(Container container) {
        return "true".equals(container.labels().get(PUSH))
                && !StoredImages.configOf(container.vm().folder())
                        .strings("Labels")
                        .containsKey(PUSH);
    }

    /** Parses the label; null if it is absent or {@code false}. */
    public static @Nullable ReadyLabel of(Map<String, String> labels) {
        String value = labels.getOrDefault(NAME, "false");
        String push = labels.getOrDefault(PUSH, "false");
        if (!push.equals("false") && (!push.equals("true") || value.equals("false"))) {
            throw CommandException.usage(
                    "invalid label %s=%s; expected false, or true together with the label %s."
                            .formatted(PUSH, push, NAME));
        }
        String argument = value.substring(value.indexOf(':') + 1);
        String port = argument.split("/", 2)[0];
        if (value.equals("false")) {
            return null;
        } else if (value.matches("|true|auto")) {
            return new ReadyLabel(0, "", "", value.equals("auto"));
        } else if (value.matches("port:[1-9][0-9]{0,4}|http:[1-9][0-9]{0,4}/[!-~]{0,2000}")
                && Integer.parseInt(port) <= 0xffff) {
            return new ReadyLabel(
                    Integer.parseInt(port), argument.substring(port.length()), "", false);
        } else if (value.startsWith("log:") && !argument.isEmpty()) {
            return new ReadyLabel(0, "", argument, false);
        }
        throw CommandException.usage(
                "invalid label %s=%s; expected true, false, auto, port:NUMBER, http:PORT/PATH or log:TEXT."
                        .formatted(NAME, value));
    }

    /**
     * Adds the value {@code auto} to a request, unless it or its image's configuration has the
     * label.
     */
    static void addDefault(JsonObject request, JsonObject image) {
        Map<String, String> labels = request.strings("Labels");
        labels.putIfAbsent(NAME, image.strings("Labels").getOrDefault(NAME, "auto"));
        request.members().put("Labels", labels);
    }
}
