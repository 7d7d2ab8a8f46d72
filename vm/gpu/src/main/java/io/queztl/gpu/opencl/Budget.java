package io.queztl.gpu.opencl;

/** A limit on bytes that all sessions share. Thread-safe. */
final class Budget {
    private final long limit;
    private final int status;
    private long used;

    /**
     * @param status of a request that would exceed the limit
     */
    Budget(long limit, int status) {
        this.limit = limit;
        this.status = status;
    }

    synchronized void take(long bytes) {
        Refusal.require(bytes >= 0 && bytes <= limit - used, status);
        used += bytes;
    }

    synchronized void give(long bytes) {
        used -= bytes;
    }

    synchronized long used() {
        return used;
    }

    long limit() {
        return limit;
    }
}
