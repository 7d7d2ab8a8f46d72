package io.queztl.runner;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.HostIo;
import io.queztl.vmm.boot.BootException;
import io.queztl.vmm.config.VmException;
import java.util.concurrent.Callable;

/** The one place where an exception becomes an error code and a message. */
public final class Failures {
    private Failures() {}

    /** Returns the exit status of {@code work}; if it throws, prints the error and returns its. */
    public static int guarded(HostIo io, Callable<Integer> work) {
        try {
            return work.call();
        } catch (Exception e) {
            return report(io, e);
        }
    }

    /** Prints the error message of an exception, and returns its exit status. */
    public static int report(HostIo io, Exception e) {
        CommandException failure = classify(e);
        return io.fail(failure.code(), failure.getMessage());
    }

    /** Returns the error for the user; an unexpected exception is a bug in Queztl. */
    static CommandException classify(Exception e) {
        return switch (e) {
            case CommandException known -> known;
            case BootException boot -> failure(code(boot.code()), boot);
            case VmException vm -> failure(code(vm.code()), vm);
            default -> {
                StackTraceElement[] trace = e.getStackTrace();
                yield new CommandException(
                        ErrorCode.INTERNAL,
                        "an error in Queztl, please report it: %s at %s."
                                .formatted(e, trace.length == 0 ? "?" : trace[0]),
                        e);
            }
        };
    }

    private static CommandException failure(ErrorCode code, Exception cause) {
        return new CommandException(code, String.valueOf(cause.getMessage()), cause);
    }

    private static ErrorCode code(VmException.Code code) {
        return switch (code) {
            case CONFIGURATION -> ErrorCode.INVALID_ARGUMENT;
            case HOST -> ErrorCode.HOST_FAILURE;
        };
    }

    private static ErrorCode code(BootException.Code code) {
        return switch (code) {
            case UNREADABLE,
                    KERNEL_FORMAT,
                    KERNEL_DAMAGED,
                    INITRD_DAMAGED,
                    MEMORY_TOO_SMALL,
                    TOO_MANY ->
                    ErrorCode.BAD_KERNEL;
            case COMMAND_LINE -> ErrorCode.INVALID_ARGUMENT;
        };
    }
}
