package io.queztl.api.appliance;

import org.jspecify.annotations.Nullable;

/**
 * The system of an appliance. The components are the JSON keys of {@code queztl appliance status}.
 *
 * @param version the {@link SystemVersion}, which clients of every release compare with an update's
 * @param boot differs after each boot
 * @param state {@link #READY}, or what the node waits for
 * @param trial whether the next boot would return to the previous version
 * @param next the version that the next boot tries
 * @param failed the version that has failed its trial
 * @param queztl the version of its Queztl; null if it, or the node that was asked, is before 0.5.0
 */
public record ApplianceStatus(
        String node,
        String version,
        String boot,
        String state,
        boolean trial,
        @Nullable String next,
        @Nullable String failed,
        @Nullable String queztl) {
    /** The state of a healthy node. */
    public static final String READY = "ready";

    /** Returns the name of its system for users. */
    public String versionName() {
        return SystemVersion.name(version, queztl);
    }

    /** Returns whether the node is healthy, and keeps its version. */
    public boolean isSettled() {
        return state.equals(READY) && !trial;
    }
}
