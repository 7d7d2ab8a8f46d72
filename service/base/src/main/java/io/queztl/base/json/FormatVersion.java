package io.queztl.base.json;

import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The member {@code version} of the formats that were first written without it. Its absence means
 * version 1, and the readers of that time ignore it.
 */
public final class FormatVersion {
    public static final String MEMBER = "version";
    public static final int FIRST = 1;

    private FormatVersion() {}

    /** Returns the members with version 1 before them. */
    public static Map<String, @Nullable Object> first(
            Map<String, ? extends @Nullable Object> members) {
        Map<String, @Nullable Object> all = new LinkedHashMap<>();
        all.put(MEMBER, FIRST);
        all.putAll(members);
        return all;
    }

    /**
     * Checks the version of a JSON object, or of {@code Properties}.
     *
     * @return null for version 1; else the end of an error message, to follow the name of what was
     *     read
     */
    public static @Nullable String refusal(Map<?, ?> members) {
        Object version = members.get(MEMBER);
        return version == null || version.toString().equals(Integer.toString(FIRST))
                ? null
                : "has version %.20s, and this Queztl reads version %d; use a newer one"
                        .formatted(version, FIRST);
    }
}
