package io.queztl.base;

/**
 * The kinds of failure that Queztl reports. A front end maps a code to its own protocol: an HTTP
 * status, an exception, or the exit status that {@code docs/reference/exit-statuses.md} lists.
 */
public enum ErrorCode {
    /** An option, request or VM definition is invalid. */
    INVALID_ARGUMENT(2),

    /** The kernel or initrd cannot be read, is damaged or does not fit. */
    BAD_KERNEL(3),

    /** The host lacks something: memory, disk space, a program, the network. */
    HOST_FAILURE(4),

    /** The guest crashed: a triple fault. */
    GUEST_CRASHED(5),

    /** The guest reset itself: a reboot, a kernel panic or its watchdog. */
    GUEST_RESET(6),

    /** The guest ended, but its command left no exit status. */
    NO_EXIT_STATUS(7),

    /** A disk image, container image or snapshot cannot be used. */
    BAD_IMAGE(9),

    /** The VM does not exist, is not running, or does not answer. */
    NOT_FOUND(11),

    /** The operation conflicts with the state of the VM or of another resource. */
    CONFLICT(12),

    /** The guest's kernel panicked, and reported it through pvpanic. */
    GUEST_PANICKED(13),

    /** A remote or a node of the cluster cannot be reached, or the cluster has no quorum. */
    UNAVAILABLE(14),

    /** A remote refuses the token, or the token's role does not allow the request. */
    DENIED(16),

    /** A bug in Queztl. */
    INTERNAL(125),

    /** The guest's command exists, but cannot be executed. */
    COMMAND_NOT_EXECUTABLE(126),

    /** The guest's command does not exist. */
    COMMAND_NOT_FOUND(127);

    private final int exitStatus;

    ErrorCode(int exitStatus) {
        this.exitStatus = exitStatus;
    }

    /** The exit status of a command, or of a VM's run, that fails with this code. */
    public int exitStatus() {
        return exitStatus;
    }

    /** The code with this exit status, or {@link #INTERNAL} if there is none. */
    public static ErrorCode ofExitStatus(int status) {
        for (ErrorCode code : values()) {
            if (code.exitStatus == status) {
                return code;
            }
        }
        return INTERNAL;
    }
}
