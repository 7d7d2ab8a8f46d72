package io.queztl.api.cluster;

/**
 * A setting of a cluster. The components are the JSON keys of {@code queztl cluster config --json}
 * and of REST.
 *
 * @param value the one that applies
 * @param meaning a short explanation
 */
public record SettingInfo(String key, String value, String defaultValue, String meaning) {}
