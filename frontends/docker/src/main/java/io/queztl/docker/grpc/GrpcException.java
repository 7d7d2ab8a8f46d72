package io.queztl.docker.grpc;

import java.io.IOException;

/** A call that has ended with a status other than OK. */
public final class GrpcException extends IOException {
    public static final int CANCELLED = 1;
    public static final int UNKNOWN = 2;
    public static final int NOT_FOUND = 5;
    public static final int ALREADY_EXISTS = 6;
    public static final int UNIMPLEMENTED = 12;

    private static final long serialVersionUID = 1L;

    private final int status;

    /** The message is shown to the user. */
    public GrpcException(int status, String message) {
        super(message);
        this.status = status;
    }

    /** For a thread that was interrupted while it waited for a call; it stays interrupted. */
    static GrpcException interrupted() {
        Thread.currentThread().interrupt();
        return new GrpcException(CANCELLED, "the call was cancelled");
    }

    public int status() {
        return status;
    }
}
