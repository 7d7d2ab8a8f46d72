package io.queztl.linux;

import java.util.LinkedHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Limits how often one place in the code is logged, with a token bucket for each. The place counts
 * and not the message, since a guest or a client can vary that. Thread-safe.
 */
final class LogLimit {
    private static final int MAX_ORIGINS = 1000;

    private final int burst;
    private final long intervalNanos;
    private final long repeatNanos;
    private final LinkedHashMap<String, Bucket> buckets = new LinkedHashMap<>();

    private static final class Bucket {
        /** When all tokens are back. */
        long full;

        long written;
        int lastMessage;
        long omitted;
    }

    /**
     * @param burst how many messages pass at once
     * @param intervalSeconds the time between further ones
     * @param repeatSeconds for how long a repetition of the last message is left out
     */
    LogLimit(int burst, int intervalSeconds, int repeatSeconds) {
        this.burst = burst;
        intervalNanos = TimeUnit.SECONDS.toNanos(intervalSeconds);
        repeatNanos = TimeUnit.SECONDS.toNanos(repeatSeconds);
    }

    /** Returns the message, with the number of those left out before it; null to leave it out. */
    synchronized @Nullable String admit(String origin, String message, long nanos) {
        Bucket bucket = buckets.get(origin);
        if (bucket == null) {
            bucket = new Bucket();
            bucket.full = nanos;
            bucket.written = nanos - repeatNanos;
        }
        buckets.putLast(origin, bucket);
        if (buckets.size() > MAX_ORIGINS) {
            buckets.pollFirstEntry();
        }
        long debt = Math.max(0, bucket.full - nanos);
        if (debt > (burst - 1) * intervalNanos
                || (message.hashCode() == bucket.lastMessage
                        && nanos - bucket.written < repeatNanos)) {
            bucket.omitted++;
            return null;
        }
        long omitted = bucket.omitted;
        bucket.full = nanos + debt + intervalNanos;
        bucket.written = nanos;
        bucket.lastMessage = message.hashCode();
        bucket.omitted = 0;
        return omitted == 0 ? message : "%s (%d similar left out)".formatted(message, omitted);
    }
}
