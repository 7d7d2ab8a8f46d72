package io.queztl.api;

import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A {@link VmDefinition} as JSON: a VM description ({@link VmSpecJson}) with optional further keys.
 * Keys with default values are left out, so a plain description is a definition, too.
 *
 * <p>Users write {@code restart}, {@code health}, {@code labels} and {@code placement}. Messages
 * between processes also carry {@code autoRemove}, {@code folder} and {@code node}, which a user
 * chooses by how the VM is started.
 */
public final class VmDefinitionJson {
    private static final String RESTART = "restart";
    private static final String HEALTH = "health";
    private static final String LABELS = "labels";
    private static final String PLACEMENT = "placement";
    private static final String AUTO_REMOVE = "autoRemove";
    private static final String FOLDER = "folder";
    private static final String NODE = "node";

    private VmDefinitionJson() {}

    /** Returns the text for {@code --print-spec}: one line of ASCII. */
    public static String write(VmDefinition definition, Home home) {
        return VmSpecJson.text(description(definition, home));
    }

    /** Returns the keys that a user writes. */
    public static Map<String, @Nullable Object> description(VmDefinition definition, Home home) {
        Map<String, @Nullable Object> members = VmSpecJson.members(definition.spec(), home);
        if (!definition.restart().equals(Restart.NO)) {
            members.put(RESTART, definition.restart().toString());
        }
        if (definition.health() != null) {
            members.put(HEALTH, HealthCheckJson.members(definition.health()));
        }
        if (!definition.labels().isEmpty()) {
            members.put(LABELS, new TreeMap<>(definition.labels()));
        }
        if (!definition.placement().isDefault()) {
            members.put(PLACEMENT, PlacementJson.members(definition.placement()));
        }
        return members;
    }

    /** Returns all keys, for a message to another process. */
    public static Map<String, @Nullable Object> members(VmDefinition definition, Home home) {
        Map<String, @Nullable Object> members = description(definition, home);
        if (definition.autoRemove()) {
            members.put(AUTO_REMOVE, true);
        }
        if (definition.folder() != null) {
            members.put(FOLDER, definition.folder().toString());
        }
        if (definition.node() != null) {
            members.put(NODE, definition.node());
        }
        return members;
    }

    /**
     * Reads the file of {@code --spec}.
     *
     * @throws CommandException if it cannot be read or defines no valid VM
     */
    public static VmDefinition readDescription(Path file, Home home) {
        return readDescription(VmSpecJson.parse(file), file.toString(), home);
    }

    /**
     * Reads the keys of {@link #description}.
     *
     * @param source names the input in messages
     * @throws CommandException if they define no valid VM
     */
    public static VmDefinition readDescription(Map<?, ?> members, String source, Home home) {
        Map<?, ?> rest = new LinkedHashMap<>(members);
        Object restart = rest.remove(RESTART);
        Object health = rest.remove(HEALTH);
        Object labels = rest.remove(LABELS);
        Object placement = rest.remove(PLACEMENT);
        VmSpec spec = VmSpecJson.read(rest, source, home);
        try {
            VmDefinition definition =
                    new VmDefinition(
                            spec,
                            readRestart(restart),
                            readHealth(health),
                            readLabels(labels),
                            false,
                            null,
                            null,
                            readPlacement(placement));
            definition.validate();
            return definition;
        } catch (CommandException e) {
            throw VmSpecJson.wrong(source, String.valueOf(e.getMessage()));
        }
    }

    /**
     * Reads the keys of {@link #members}.
     *
     * @param source names the input in messages
     * @throws CommandException if they define no valid VM
     */
    public static VmDefinition read(Map<?, ?> members, String source, Home home) {
        Map<?, ?> rest = new LinkedHashMap<>(members);
        Object autoRemove = rest.remove(AUTO_REMOVE);
        Object folder = rest.remove(FOLDER);
        Object node = rest.remove(NODE);
        if (node != null && !(node instanceof String)) {
            throw VmSpecJson.wrong(source, "'node' must be a string");
        }
        if (autoRemove != null && !(autoRemove instanceof Boolean)) {
            throw VmSpecJson.wrong(source, "'autoRemove' must be true or false");
        }
        if (folder != null && !(folder instanceof String path && path.indexOf('\0') < 0)) {
            throw VmSpecJson.wrong(source, "'folder' must be a path");
        }
        return readDescription(rest, source, home)
                .withAutoRemove(Boolean.TRUE.equals(autoRemove))
                .withFolder(folder == null ? null : Path.of(folder.toString()))
                .withNode((String) node);
    }

    /** Reads the value of {@code restart}, which may be absent. */
    public static Restart readRestart(@Nullable Object json) {
        if (json == null) {
            return Restart.NO;
        }
        if (!(json instanceof String text)) {
            throw CommandException.usage("'restart' must be a string.");
        }
        try {
            return Restart.parse(text);
        } catch (IllegalArgumentException e) {
            throw CommandException.usage("invalid 'restart': %s.".formatted(e.getMessage()));
        }
    }

    /** Reads the value of {@code health}, which may be absent. */
    public static @Nullable HealthCheckSpec readHealth(@Nullable Object json) {
        return json == null ? null : HealthCheckJson.read(json);
    }

    /** Reads the value of {@code placement}, which may be absent. */
    public static PlacementSpec readPlacement(@Nullable Object json) {
        return json == null ? PlacementSpec.DEFAULT : PlacementJson.read(json);
    }

    /** Reads the value of {@code labels}, which may be absent, into a mutable map. */
    public static Map<String, String> readLabels(@Nullable Object json) {
        Map<String, String> labels = new LinkedHashMap<>();
        if (json instanceof Map<?, ?> members) {
            for (Map.Entry<?, ?> each : members.entrySet()) {
                if (!(each.getValue() instanceof String text)) {
                    throw CommandException.usage(
                            "the label '%s' must be a string.".formatted(each.getKey()));
                }
                labels.put(String.valueOf(each.getKey()), text);
            }
        } else if (json != null) {
            throw CommandException.usage("'labels' must be an object of strings.");
        }
        return labels;
    }
}
