package io.queztl.machine.cpu;

/** The host cannot run a VM's CPUs in the way that was chosen. */
public final class AcceleratorException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /**
     * @param message an error message for the user: what is wrong, and what to do
     */
    public AcceleratorException(String message) {
        super(message);
    }

    /**
     * Creates the exception with a cause.
     *
     * @param cause the error that the host reported
     */
    public AcceleratorException(String message, Throwable cause) {
        super(message, cause);
    }
}
