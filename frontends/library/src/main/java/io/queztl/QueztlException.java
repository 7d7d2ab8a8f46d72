package io.queztl;

import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** An operation on a VM has failed. The message is for people, the {@link #code} for programs. */
public final class QueztlException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** The kinds of failure. Later versions may add to them. */
    public enum Code {
        /** An argument, or the VM's definition, is invalid. */
        INVALID_ARGUMENT,
        /** The kernel or initrd cannot be read, is damaged or does not fit. */
        BAD_KERNEL,
        /** A disk image, container image or snapshot is missing or cannot be used. */
        BAD_IMAGE,
        /** The host lacks something: memory, disk space, a program, the network. */
        HOST_FAILURE,
        /** The VM or another resource does not exist, or the VM does not answer. */
        NOT_FOUND,
        /** The operation conflicts with the state of the VM or of another resource. */
        CONFLICT,
        /** The guest has ended; {@link QueztlException#exit} says why. */
        GUEST_ENDED,
        /** The guest's command does not exist. */
        COMMAND_NOT_FOUND,
        /** The guest's command exists, but cannot be executed. */
        COMMAND_NOT_EXECUTABLE,
        /** The calling thread was interrupted; its interrupt flag is set. */
        INTERRUPTED,
        /** A bug in Queztl. */
        INTERNAL,
        /** A node does not answer, or the cluster has no quorum. */
        UNAVAILABLE
    }

    private final Code code;
    private final @Nullable GuestExit exit;

    QueztlException(Code code, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.code = code;
        exit = null;
    }

    QueztlException(GuestExit exit, String message, @Nullable Throwable cause) {
        super(message, cause);
        code = Code.GUEST_ENDED;
        this.exit = exit;
    }

    /** Returns the kind of failure. */
    public Code code() {
        return code;
    }

    /** Returns how the guest ended, if that is why the operation failed. */
    public Optional<GuestExit> exit() {
        return Optional.ofNullable(exit);
    }
}
