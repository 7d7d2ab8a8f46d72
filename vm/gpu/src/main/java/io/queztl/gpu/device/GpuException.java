package io.queztl.gpu.device;

/** The simulator refuses a program or a launch. The message is meant for the guest's build log. */
public final class GpuException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** Creates the exception with a message that says what is wrong. */
    public GpuException(String message) {
        super(message);
    }

    /** Throws unless the condition holds. */
    public static void require(boolean condition, String message) {
        if (!condition) {
            throw new GpuException(message);
        }
    }
}
