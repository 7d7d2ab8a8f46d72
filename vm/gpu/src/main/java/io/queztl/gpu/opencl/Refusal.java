package io.queztl.gpu.opencl;

/** A request fails. The guest receives the status, and the message as a build log or an error. */
final class Refusal extends RuntimeException {
    private static final long serialVersionUID = 1;

    final int status;

    Refusal(int status, String message) {
        super(message, null, false, false);
        this.status = status;
    }

    /** Throws unless the condition holds. */
    static void require(boolean condition, int status) {
        if (!condition) {
            throw new Refusal(status, "");
        }
    }
}
