package io.queztl.api;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.ErrorDetail;
import org.jspecify.annotations.Nullable;

/**
 * What a runner replies to a {@link LaunchRequest}. Names of variants and components are JSON keys
 * and values ({@code docs/formats/launch.md}).
 *
 * <pre>
 *   Progress* ─┬─▶ Started ─┬─▶ Running
 *              │            ├─▶ Exited
 *              │            └─▶ Failed
 *              └─▶ Failed
 * </pre>
 *
 * <p>A foreground run in a pool worker prints for itself, and sends only {@link Exited}.
 */
public sealed interface LaunchEvent {
    /** A step of the start or a warning, as a whole line for standard error. */
    record Progress(String text) implements LaunchEvent {}

    /** The guest starts, and its control socket answers under {@code name}. */
    record Started(String name) implements LaunchEvent {}

    /** The guest's command has been executed, or there is none to wait for. */
    record Running() implements LaunchEvent {}

    /** The target of a migration waits for its source at this port. No event follows. */
    record Listening(int port) implements LaunchEvent {}

    /**
     * The VM or its command could not start. The runner has released the VM and its name.
     *
     * @param detail the name of an {@link ErrorDetail}
     */
    record Failed(ErrorCode code, String message, @Nullable String detail) implements LaunchEvent {
        /** Creates one without a detail. */
        public Failed(ErrorCode code, String message) {
            this(code, message, null);
        }

        /** Returns the event for an error. */
        public static Failed of(CommandException e) {
            return new Failed(
                    e.code(),
                    String.valueOf(e.getMessage()),
                    e.detail() instanceof ErrorDetail which ? which.name() : null);
        }

        /** Returns the error that the runner had. */
        public CommandException exception() {
            return new CommandException(code, message).with(ErrorDetail.named(detail));
        }
    }

    /**
     * The VM has ended.
     *
     * @param status as that of {@code queztl run}
     * @param reading the runner may read the client's standard input until its process has ended
     */
    record Exited(int status, boolean reading) implements LaunchEvent {}
}
