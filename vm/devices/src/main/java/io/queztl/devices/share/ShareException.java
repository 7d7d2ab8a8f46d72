package io.queztl.devices.share;

/** A request that is answered with an error of Linux; it has no stack, since guests cause it. */
public final class ShareException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final int errno;

    public ShareException(int errno) {
        super("errno " + errno, null, false, false);
        this.errno = errno;
    }

    /** The number that the guest gets. */
    public int errno() {
        return errno;
    }
}
