package io.queztl.linux;

/** A failed system call: which call, and its errno (see {@code errno(3)}). */
public final class LinuxException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** A signal has come first. */
    public static final int EINTR = 4;

    /** No space left on the device. */
    public static final int ENOSPC = 28;

    /** The file would be larger than its file system or the process's limit allows. */
    public static final int EFBIG = 27;

    /** The user's quota is used up. */
    public static final int EDQUOT = 122;

    private final int errno;

    /**
     * @param call the name of the failed call, such as {@code mmap}
     * @param errno the error number the call left
     */
    public LinuxException(String call, int errno) {
        super(words(errno) + " (" + call + ", errno " + errno + ")");
        this.errno = errno;
    }

    /** What users meet; the C library's own words depend on the language of the host. */
    private static String words(int errno) {
        return switch (errno) {
            case 1 -> "not permitted";
            case 2 -> "no such file or folder";
            case 5 -> "input/output error";
            case 12 -> "out of memory";
            case 13 -> "permission denied";
            case 16 -> "in use";
            case 22 -> "refused by the kernel";
            case 24 -> "too many open files";
            case ENOSPC -> "no space left";
            case EFBIG -> "the file would be too large";
            case 30 -> "read-only file system";
            case 116 -> "stale file handle";
            case EDQUOT -> "disk quota exceeded";
            default -> "failed";
        };
    }

    /** The error number, as in {@code errno.h}. */
    public int errno() {
        return errno;
    }
}
