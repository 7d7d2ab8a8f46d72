package io.queztl.store.cluster;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** One process's view of its node's {@link Lease}, cheap enough for each packet. Thread-safe. */
public final class LeaseCheck {
    /** How long a deadline is trusted. A restarted daemon replaces a long lease by a short one. */
    private static final long CACHE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final String vm;
    private final long epoch;
    private final LongSupplier clock;
    private final Supplier<@Nullable Lease> file;
    private volatile long trustedUntil = Long.MIN_VALUE;

    /**
     * Creates the view of a process.
     *
     * @param epoch that of the VM's folder, which the process has locked
     * @param file reads the lease; null if there is none
     */
    public LeaseCheck(String vm, long epoch, LongSupplier clock, Supplier<@Nullable Lease> file) {
        this.vm = vm;
        this.epoch = epoch;
        this.clock = clock;
        this.file = file;
    }

    /** Returns whether the process may write now. */
    public boolean holds() {
        return clock.getAsLong() < trustedUntil || refresh() == Lease.Verdict.VALID;
    }

    /** Reads the lease again. */
    public synchronized Lease.Verdict refresh() {
        long before = clock.getAsLong();
        Lease lease = file.get();
        Lease.Verdict verdict =
                lease == null ? Lease.Verdict.EXPIRED : lease.judge(vm, epoch, clock.getAsLong());
        trustedUntil =
                lease != null && verdict == Lease.Verdict.VALID
                        ? Math.min(lease.deadlineNanos(), before + CACHE_NANOS)
                        : Long.MIN_VALUE;
        return verdict;
    }
}
