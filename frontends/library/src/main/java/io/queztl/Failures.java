package io.queztl;

import io.queztl.QueztlException.Code;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.util.List;

/** Translates the node's exceptions into {@link QueztlException}. */
final class Failures {
    private static final int SHOWN_LINES = 10;
    private static final int SHOWN_COLUMNS = 200;

    interface Call<T> {
        T run() throws IOException, InterruptedException;
    }

    interface Action {
        void run() throws IOException, InterruptedException;
    }

    private Failures() {}

    static <T> T call(Call<T> call) {
        try {
            return call.run();
        } catch (CommandException e) {
            throw failure(code(e.code()), String.valueOf(e.getMessage()), e);
        } catch (VmException e) {
            Code code =
                    e.code() == VmException.Code.HOST ? Code.HOST_FAILURE : Code.INVALID_ARGUMENT;
            throw failure(code, String.valueOf(e.getMessage()), e);
        } catch (IOException e) {
            throw failure(
                    Code.HOST_FAILURE, "input or output failed: %s.".formatted(e.getMessage()), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw failure(Code.INTERRUPTED, "", e);
        }
    }

    static void run(Action action) {
        call(() -> {
            action.run();
            return true;
        });
    }

    /** An interrupt closes the channel in use, which then fails in its own way. */
    private static QueztlException failure(Code code, String message, Exception cause) {
        return Thread.currentThread().isInterrupted()
                ? new QueztlException(
                        Code.INTERRUPTED, "interrupted while waiting for the VM.", cause)
                : new QueztlException(code, message, cause);
    }

    private static Code code(ErrorCode code) {
        return switch (code) {
            case INVALID_ARGUMENT -> Code.INVALID_ARGUMENT;
            case BAD_KERNEL -> Code.BAD_KERNEL;
            case BAD_IMAGE -> Code.BAD_IMAGE;
            case HOST_FAILURE -> Code.HOST_FAILURE;
            case NOT_FOUND -> Code.NOT_FOUND;
            case GUEST_CRASHED, GUEST_RESET, GUEST_PANICKED, NO_EXIT_STATUS -> Code.GUEST_ENDED;
            case COMMAND_NOT_FOUND -> Code.COMMAND_NOT_FOUND;
            case COMMAND_NOT_EXECUTABLE -> Code.COMMAND_NOT_EXECUTABLE;
            case INTERNAL -> Code.INTERNAL;
            case CONFLICT, DENIED -> Code.CONFLICT;
            case UNAVAILABLE -> Code.UNAVAILABLE;
        };
    }

    /** The exception for an operation on a VM whose guest has ended, with the end of its output. */
    static QueztlException guestEnded(String vm, GuestExit exit, String output, Throwable cause) {
        StringBuilder message =
                new StringBuilder(
                        "VM '%s' is not running: %s, status %d."
                                .formatted(vm, exit.reason(), exit.status()));
        List<String> lines = output.lines().filter(line -> !line.isBlank()).toList();
        // A panic's reason comes before its stack trace, which is longer than what is shown.
        int from = Math.max(lines.size() - SHOWN_LINES, 0);
        for (int i = 0; i < from; i++) {
            if (lines.get(i).contains("Kernel panic - ")) {
                from = i;
            }
        }
        if (!lines.isEmpty()) {
            message.append(" From its output:");
        }
        for (String line : lines.subList(from, Math.min(from + SHOWN_LINES, lines.size()))) {
            String shown = line.substring(0, Math.min(line.length(), SHOWN_COLUMNS));
            message.append("\n    ").append(shown.replaceAll("[\\p{Cc}&&[^\t]]", "?"));
        }
        return new QueztlException(exit, message.toString(), cause);
    }
}
