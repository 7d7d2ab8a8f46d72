package io.queztl.api.access;

import io.queztl.base.CommandException;
import java.util.Locale;

/** What a token allows. Each role includes those before it. */
public enum Role {
    /** Reads state, logs and metrics. */
    VIEWER,

    /** Runs VMs that reach nothing of their host. */
    OPERATOR,

    /** Has all rights of the user who runs the daemon. */
    ADMIN;

    /** Reads what a user has typed. */
    public static Role parse(String text) {
        for (Role role : values()) {
            if (role.toString().equals(text)) {
                return role;
            }
        }
        throw CommandException.usage(
                "unknown role '%s'; expected viewer, operator or admin.".formatted(text));
    }

    /** Returns whether this role allows all that another does. */
    public boolean includes(Role other) {
        return compareTo(other) >= 0;
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
