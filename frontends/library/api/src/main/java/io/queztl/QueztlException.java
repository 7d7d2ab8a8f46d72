package io.queztl;

public final class QueztlException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private QueztlException() {}
}
