package io.queztl;

import java.io.Serializable;

/**
 * How a VM's run ended.
 *
 * @param status the exit status that {@code queztl run} would have returned: that of the guest's
 *     command, if it has one and it ended
 * @param reason a few words, such as {@code powered off} or {@code kernel panicked}
 */
public record GuestExit(int status, String reason) implements Serializable {}
