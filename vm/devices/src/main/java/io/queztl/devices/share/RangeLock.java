package io.queztl.devices.share;

/**
 * A guest's {@code fcntl} lock on bytes of a file.
 *
 * @param handle the number of the open file by which it was taken
 * @param owner the guest's number for the process or open file that holds it
 * @param process the guest's process ID, for F_GETLK; 0 for a lock that is held outside the guest
 * @param write whether it is exclusive
 * @param end the last byte; {@link Long#MAX_VALUE} for all, however the file grows
 */
public record RangeLock(long handle, long owner, int process, boolean write, long start, long end) {
    /** Whether it has any byte of a range, which includes {@code to}. */
    public boolean overlaps(long from, long to) {
        return start <= to && from <= end;
    }

    RangeLock over(long from, long to) {
        return new RangeLock(handle, owner, process, write, from, to);
    }
}
