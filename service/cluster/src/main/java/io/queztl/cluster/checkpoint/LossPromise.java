package io.queztl.cluster.checkpoint;

/**
 * Rounds up the age of a VM's checkpoint for the cluster's state. The result stays the same while
 * checkpoints arrive on time, so that they cause no commits.
 */
final class LossPromise {
    /** What a checkpoint may take to arrive. */
    private static final long TRANSFER = 5;

    /** The promise is raised before it is broken. */
    private static final long AHEAD = 2;

    private LossPromise() {}

    /** Returns the promise; all values are seconds. Above the bound it need not be exact. */
    static long of(long interval, long age, long bound) {
        long promise = interval + TRANSFER;
        while (promise < age + AHEAD) {
            promise += promise > bound ? promise : Math.max(TRANSFER, bound / 20);
        }
        return promise;
    }
}
