package io.queztl.api.cluster;

/**
 * A decision about a group.
 *
 * @param time in UTC, by the leader's clock
 * @param event {@code scale}, {@code replace}, {@code halt} or {@code updated}
 * @param message what happened, and why
 */
public record GroupEvent(String time, String event, String message) {}
