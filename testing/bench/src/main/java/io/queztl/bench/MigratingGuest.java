package io.queztl.bench;

import io.queztl.base.json.Json;
import java.io.Closeable;
import java.io.IOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A running guest of {@link Migrations}, and the means to migrate it. */
interface MigratingGuest extends Closeable {
    /**
     * What a monitor reports of a migration.
     *
     * @param totalMillis including the start of the target's process
     */
    record Figures(double totalMillis, double downtimeMillis, long sentBytes) {}

    /** Migrates the guest to a new process, and returns when it runs there. */
    Figures migrate() throws IOException, InterruptedException;

    /** Returns a number in a JSON object of a monitor. */
    static long number(@Nullable Object json, String key) throws IOException {
        if (json instanceof Map<?, ?> members && members.get(key) instanceof Number value) {
            return value.longValue();
        }
        throw new IOException("no number '%s' in %s".formatted(key, json));
    }

    /** Parses a monitor's JSON. */
    static @Nullable Object parse(String text) throws IOException {
        try {
            return Json.parse(text);
        } catch (Json.SyntaxException e) {
            throw new IOException("invalid JSON: " + text, e);
        }
    }
}
