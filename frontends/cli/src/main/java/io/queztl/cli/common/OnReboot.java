package io.queztl.cli.common;

import io.queztl.base.CommandException;

/** The values of {@code --on-reboot}. */
public final class OnReboot {
    private OnReboot() {}

    /** Returns whether a value lets the guest restart. */
    public static boolean restarts(String value) {
        return switch (value) {
            case "restart" -> true;
            case "end" -> false;
            default ->
                    throw CommandException.usage(
                            "--on-reboot takes 'restart' or 'end', not '%s'.".formatted(value));
        };
    }
}
