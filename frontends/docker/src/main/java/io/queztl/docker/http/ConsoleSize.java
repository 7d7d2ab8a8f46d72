package io.queztl.docker.http;

import io.queztl.base.json.JsonObject;
import io.queztl.linux.Terminal;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the member {@code ConsoleSize} of a request: the rows and columns of a terminal. */
public final class ConsoleSize {
    private static final int LARGEST_TERMINAL = 1000;

    private ConsoleSize() {}

    /** Returns null if it is absent, or zero. */
    public static Terminal.@Nullable Size of(JsonObject object) {
        return object.get("ConsoleSize") instanceof List<?> list
                        && list.size() == 2
                        && list.getFirst() instanceof Long rows
                        && list.getLast() instanceof Long columns
                        && rows > 0
                        && columns > 0
                ? new Terminal.Size(
                        Math.clamp(rows, 1, LARGEST_TERMINAL),
                        Math.clamp(columns, 1, LARGEST_TERMINAL))
                : null;
    }
}
