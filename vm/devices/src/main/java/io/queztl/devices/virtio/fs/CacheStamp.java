package io.queztl.devices.virtio.fs;

import io.queztl.linux.FileStatus;

/**
 * Makes the guest drop its cached pages of an open file when they may be out of date.
 *
 * <p>A virtio-fs device cannot tell the guest so. But before each {@code read} the guest asks for
 * the attributes of the open file, and drops the pages if size or modification time differ. The
 * time alone misses changes: those within one tick of the host's clock, those through a mapping,
 * and those after which it was set back. In such cases the reply to that request, which no program
 * sees, gets other nanoseconds. Replies for {@code stat} have the true time.
 */
final class CacheStamp {
    private static final int SECOND = 1_000_000_000;

    private long locksSeen = -1;
    private long eventsSeen;
    private long changeSeen;
    private boolean recent;
    private int offset;

    /**
     * The nanoseconds of the modification time for a reply that precedes a read.
     *
     * @param locks how many locks the guest has taken in the share so far
     * @param events how many changes by others were reported in the share so far
     */
    int beforeRead(FileStatus status, long locks, long events) {
        if (recent || locks != locksSeen || changeTime(status) != changeSeen) {
            offset = offset % (SECOND - 1) + 1;
        }
        checked(status, locks, events);
        return (status.modifiedNanos() + offset) % SECOND;
    }

    /** The guest's pages are current, or it is about to drop them. */
    void checked(FileStatus status, long locks, long events) {
        locksSeen = locks;
        eventsSeen = events;
        changeSeen = changeTime(status);
        recent = status.changedRecently();
    }

    /** Whether the guest must ask before its next read, so that it can have no lease. */
    boolean isDue(long locks, long events) {
        return locks != locksSeen || events != eventsSeen;
    }

    private static long changeTime(FileStatus status) {
        return status.changed() * SECOND + status.changedNanos();
    }

    /** The guest was sent the true time, so it may cache the pages that it reads next. */
    void toldTruth() {
        offset = 0;
    }
}
