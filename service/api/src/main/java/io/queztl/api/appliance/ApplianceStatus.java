package io.queztl.api.appliance;

import org.jspecify.annotations.Nullable;

/**
 * The system of an appliance. The components are the JSON keys of {@code queztl appliance status}.
 *
 * @param boot differs after each boot
 * @param state {@link #READY}, or what the node waits for
 * @param trial whether the next boot would return to the previous version
 * @param next the version that the next boot tries
 * @param failed the version that has failed its trial
 */
public record ApplianceStatus(
        String node,
        String version,
        String boot,
        String state,
        boolean trial,
        @Nullable String next,
        @Nullable String failed) {
    /** The state of a healthy node. */
    public static final String READY = "ready";

    /** Returns whether the node is healthy, and keeps its version. */
    public boolean isSettled() {
        return state.equals(READY) && !trial;
    }
}
