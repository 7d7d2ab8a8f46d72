package io.queztl.base.process;

import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.linux.Broker;
import org.jspecify.annotations.Nullable;

/** The values of {@code QUEZTL_CONFINE} ({@code docs/concepts/security.md}). */
public enum ConfinementMode {
    OFF,
    /** As much as the host offers. */
    ON,
    /** Refuses to run with less than all of it, and gives up the speed that weakens it. */
    STRICT;

    /**
     * Returns the mode of a node.
     *
     * @throws CommandException if the variable is invalid
     */
    public static ConfinementMode of(Home home) {
        String value = home.environment().getOrDefault("QUEZTL_CONFINE", "");
        return switch (value) {
            case "", "on" -> ON;
            case "off" -> OFF;
            case "strict" -> STRICT;
            default ->
                    throw CommandException.usage(
                            "invalid QUEZTL_CONFINE '%s'; expected on, off or strict."
                                    .formatted(value));
        };
    }

    /** Whether the user has switched the system call filter off, and confinement with it. */
    static boolean isUnfiltered(Home home) {
        return "off".equals(home.environment().get("QUEZTL_SECCOMP"));
    }

    /** Returns the version of Landlock that is used; tests lower it by a system property. */
    public static int landlockAbi() {
        return Math.min(
                Broker.landlockAbi(), Integer.getInteger("queztl.landlock", Integer.MAX_VALUE));
    }

    /** Returns why the settings or the kernel rule confinement out, as a clause; or null. */
    public static @Nullable String obstacle(Home home) {
        if (isUnfiltered(home)) {
            return "QUEZTL_SECCOMP is off";
        }
        if (of(home) == OFF) {
            return "QUEZTL_CONFINE is off";
        }
        return landlockAbi() < Broker.LEAST_ABI
                ? "the host needs x86-64 and Linux 6.2 or later, with Landlock enabled"
                : null;
    }
}
