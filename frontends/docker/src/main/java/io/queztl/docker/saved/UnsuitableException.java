package io.queztl.docker.saved;

/** A container gets no ready snapshot. The message is the reason that {@code inspect} shows. */
final class UnsuitableException extends Exception {
    private static final long serialVersionUID = 1L;

    UnsuitableException(String reason) {
        super(reason);
    }
}
