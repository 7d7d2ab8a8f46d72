package io.queztl.api.control;

import io.queztl.base.json.Json;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The members of a JSON object from a peer; each is checked when it is accessed.
 *
 * @param values by name
 */
public record Arguments(Map<String, @Nullable Object> values) {
    /** No arguments. */
    public static final Arguments NONE = new Arguments(Map.of());

    /**
     * Parses a JSON object.
     *
     * @throws ControlException if the text is not one
     */
    @SuppressWarnings("unchecked") // the parser creates no other maps
    public static Arguments parse(String text) throws ControlException {
        try {
            if (Json.parse(text) instanceof Map<?, ?> map) {
                return new Arguments((Map<String, @Nullable Object>) map);
            }
        } catch (Json.SyntaxException e) {
            throw new ControlException("invalid JSON: " + e.getMessage() + ".", e);
        }
        throw new ControlException("invalid message: it is not a JSON object.");
    }

    /** Returns a required string. */
    public String string(String name) throws ControlException {
        if (values.get(name) instanceof String s) {
            return s;
        }
        throw new ControlException("the argument '%s' must be a string.".formatted(name));
    }

    /** Returns an object; empty if it is absent. */
    @SuppressWarnings("unchecked") // the parser creates no other maps
    public Arguments object(String name) throws ControlException {
        Object value = values.get(name);
        if (value == null) {
            return NONE;
        }
        if (value instanceof Map<?, ?> map) {
            return new Arguments((Map<String, @Nullable Object>) map);
        }
        throw new ControlException("the argument '%s' must be an object.".formatted(name));
    }
}
