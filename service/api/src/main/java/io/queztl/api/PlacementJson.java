package io.queztl.api;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import io.queztl.base.json.RecordJson;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A {@link PlacementSpec} as a JSON object. Keys with default values are left out. */
public final class PlacementJson {
    private static final RecordJson STRICT = format(true);
    private static final RecordJson LENIENT = format(false);

    private PlacementJson() {}

    private static RecordJson format(boolean strict) {
        return new RecordJson(Map.of(), Map.of("PlacementSpec.ha", PlacementSpec.Ha.OFF), strict);
    }

    /** Returns the members that are set. */
    public static Map<String, @Nullable Object> members(PlacementSpec placement) {
        Map<String, @Nullable Object> members = STRICT.write(placement);
        members.put("nodeLabels", new TreeMap<>(placement.nodeLabels()));
        members.values().removeAll(List.of("off", List.of(), Map.of()));
        return members;
    }

    /**
     * Reads what a user wrote.
     *
     * @throws CommandException if it has an unknown key or a value of the wrong type
     */
    public static PlacementSpec read(Object json) {
        return read(STRICT, json);
    }

    /** Reads a part of a message from another process, and ignores unknown keys. */
    public static PlacementSpec readMessage(Map<?, ?> members) {
        return read(LENIENT, members);
    }

    private static PlacementSpec read(RecordJson format, Object json) {
        try {
            return (PlacementSpec) format.read(PlacementSpec.class, json, "placement");
        } catch (RecordJson.ShapeException e) {
            throw CommandException.usage(e.getMessage() + ".");
        }
    }
}
