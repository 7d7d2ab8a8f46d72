package io.queztl.api;

/**
 * How a VM is stopped: a request to the guest, a grace period, and then a force stop or an error. A
 * paused guest is resumed for the request. After the grace period, its programs are killed, so that
 * it can still flush its disks; only a guest that fails to do so is force stopped.
 *
 * @param request how the guest is asked to end
 * @param signal the number of the signal, for {@link Request#SIGNAL}
 * @param graceSeconds how long to wait for the guest
 * @param force force stop the VM after the grace period, or at once if the guest cannot receive the
 *     request. Otherwise both are errors, and a grace period of 0 means not to wait.
 * @param discard see {@link #DISCARD}
 */
public record StopOptions(
        Request request, int signal, int graceSeconds, boolean force, boolean discard) {
    /** The default grace period, which is that of {@code docker stop}. */
    public static final int DEFAULT_GRACE_SECONDS = 10;

    /** Force stops the VM at once; data that the guest has not written to its disk is lost. */
    public static final StopOptions FORCE = within(0);

    /** Kills the guest's programs and lets it flush its files, as {@code docker kill} does. */
    public static final StopOptions KILL = signal(9, 0);

    /**
     * For a VM whose root disk is about to be deleted: {@link #KILL} if the guest holds writes to
     * other disks or to shared folders, and otherwise {@link #FORCE}.
     */
    public static final StopOptions DISCARD =
            new StopOptions(Request.POWER_BUTTON, 0, 0, true, true);

    /** How the guest is asked to end. */
    public enum Request {
        /** The ACPI power button. Queztl's init sends its command the stop signal. */
        POWER_BUTTON,
        /** The guest's agent shuts the guest down. */
        SHUTDOWN,
        /** A signal to the guest's command. */
        SIGNAL
    }

    /** Treats a negative grace period as 0. */
    public StopOptions {
        graceSeconds = Math.max(graceSeconds, 0);
    }

    /** Presses the power button, and force stops the VM after the grace period. */
    public static StopOptions within(int graceSeconds) {
        return new StopOptions(Request.POWER_BUTTON, 0, graceSeconds, true, false);
    }

    /** Signals the guest's command, and kills it after the grace period, as Docker does. */
    public static StopOptions signal(int signal, int graceSeconds) {
        return new StopOptions(Request.SIGNAL, signal, graceSeconds, true, false);
    }

    /** Asks the guest to end and waits for that, but never force stops it. */
    public static StopOptions graceful(Request request, int waitSeconds) {
        return new StopOptions(request, 0, waitSeconds, false, false);
    }
}
