package io.queztl.cluster.state;

import io.queztl.api.access.TokenInfo;
import io.queztl.api.cluster.SettingInfo;
import io.queztl.store.backup.ScheduleBook;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The section of the state that holds what the administrator has configured. Immutable.
 *
 * @param values those that have been set, by {@link Setting#key}
 * @param nodeLabels the labels of the members that have any, by name
 * @param tokens those of clients, by the SHA-256 of their secrets
 * @param schedules of backups, by name and without secrets
 * @param places of backups, by key
 */
public record Settings(
        Map<String, String> values,
        Map<String, Map<String, String>> nodeLabels,
        Map<String, TokenInfo> tokens,
        Map<String, ScheduleBook.Entry> schedules,
        Map<String, PlaceUse> places) {
    /** The section before its first change. */
    public static final Settings NONE =
            new Settings(Map.of(), Map.of(), Map.of(), Map.of(), Map.of());

    /** Copies the maps. */
    public Settings {
        values = Map.copyOf(values);
        tokens = Map.copyOf(tokens);
        schedules = Map.copyOf(schedules);
        places = Map.copyOf(places);
        Map<String, Map<String, String>> copies = new HashMap<>();
        nodeLabels.forEach((node, labels) -> copies.put(node, Map.copyOf(labels)));
        nodeLabels = Map.copyOf(copies);
    }

    /** Returns the value of a setting, or its default. */
    public String get(Setting setting) {
        return values.getOrDefault(setting.key(), setting.defaultValue());
    }

    /** Returns a setting as users see it. */
    public SettingInfo info(Setting setting) {
        return new SettingInfo(
                setting.key(), get(setting), setting.defaultValue(), setting.meaning());
    }

    /** Returns whether a setting is {@code on}. */
    public boolean isOn(Setting setting) {
        return get(setting).equals("on");
    }

    /** Returns the value of a numeric setting; infinity for {@link Setting#UNLIMITED}. */
    public double number(Setting setting) {
        String value = get(setting);
        return value.equals(Setting.UNLIMITED)
                ? Double.POSITIVE_INFINITY
                : Double.parseDouble(value);
    }

    /** Returns whether either overcommit ratio is set. */
    public boolean limitsOvercommit() {
        return Double.isFinite(
                Math.min(number(Setting.CPU_OVERCOMMIT), number(Setting.MEMORY_OVERCOMMIT)));
    }

    /** Returns the labels of a member. */
    public Map<String, String> labels(String node) {
        return nodeLabels.getOrDefault(node, Map.of());
    }

    /** Returns what is known of a place for backups. */
    public PlaceUse place(String key) {
        return places.getOrDefault(key, PlaceUse.NONE);
    }

    Settings withValue(Setting setting, @Nullable String value) {
        return new Settings(
                ClusterState.with(values, setting.key(), value),
                nodeLabels,
                tokens,
                schedules,
                places);
    }

    Settings withLabels(String node, Map<String, String> labels) {
        return new Settings(
                values,
                ClusterState.with(nodeLabels, node, labels.isEmpty() ? null : labels),
                tokens,
                schedules,
                places);
    }

    Settings withTokens(Map<String, TokenInfo> other) {
        return new Settings(values, nodeLabels, other, schedules, places);
    }

    Settings withSchedule(String name, ScheduleBook.Entry entry) {
        return new Settings(
                values, nodeLabels, tokens, ClusterState.with(schedules, name, entry), places);
    }

    Settings withPlace(String key, PlaceUse use) {
        return new Settings(
                values,
                nodeLabels,
                tokens,
                schedules,
                ClusterState.with(places, key, use.equals(PlaceUse.NONE) ? null : use));
    }
}
