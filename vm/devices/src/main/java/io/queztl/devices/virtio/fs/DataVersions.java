package io.queztl.devices.virtio.fs;

import io.queztl.devices.share.Share;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Tells whether a file has the same data as when the guest opened it last.
 *
 * <p>The change time misses stores to mapped pages that are already dirty. Linux cleans a page
 * after 30 s, so the time suffices for an older file. A newer one also needs the same checksum.
 */
final class DataVersions {
    private static final long SETTLED_SECONDS = 120;
    private static final int LARGEST_SUMMED = 1 << 20;
    private static final int BUFFER_BYTES = 64 << 10;
    private static final long SPREAD = 0x9e37_79b9_7f4a_7c15L;
    private static final long UNKNOWN = 0;

    private final Share share;
    private long[] byNode = {};
    private @Nullable ByteBuffer buffer;

    DataVersions(Share share) {
        this.share = share;
    }

    /** Compares a readable file with its last version, and records the present one. */
    boolean isUnchanged(int node, OpenFile file, FileStatus status) {
        if (node >= byNode.length) {
            byNode = Arrays.copyOf(byNode, node * 2 + 1);
        }
        long last = byNode[node];
        byNode[node] = version(file, status);
        return last != UNKNOWN && last == byNode[node];
    }

    void forget(int node) {
        if (node < byNode.length) {
            byNode[node] = UNKNOWN;
        }
    }

    private long version(OpenFile file, FileStatus status) {
        long version = (status.changed() << 30 | status.changedNanos()) * SPREAD + status.size();
        if (System.currentTimeMillis() / 1000 - status.changed() > SETTLED_SECONDS
                && share.isOnDisk(status)) {
            return version;
        }
        try {
            return status.size() > LARGEST_SUMMED ? UNKNOWN : version * SPREAD + sum(file, status);
        } catch (LinuxException e) {
            return UNKNOWN; // The guest's own read reports the error.
        }
    }

    private long sum(OpenFile file, FileStatus status) {
        ByteBuffer data = buffer == null ? ByteBuffer.allocateDirect(BUFFER_BYTES) : buffer;
        buffer = data;
        CRC32C sum = new CRC32C();
        for (long at = 0; at < status.size(); at += BUFFER_BYTES) {
            data.clear().limit((int) Math.min(BUFFER_BYTES, status.size() - at));
            sum.update(data.limit((int) file.data().readAll(at, MemorySegment.ofBuffer(data))));
        }
        return sum.getValue();
    }
}
