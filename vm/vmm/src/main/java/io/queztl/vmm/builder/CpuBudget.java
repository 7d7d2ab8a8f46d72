package io.queztl.vmm.builder;

import java.util.concurrent.TimeUnit;

/** How long a process has to rest so that it takes a share of a CPU and no more. */
final class CpuBudget {
    /** How much CPU time may be left over for later. */
    private static final long CREDIT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private long credit;
    private long time;
    private long used;

    /**
     * @param time now, in nanoseconds
     * @param used what the process has taken of CPUs so far
     */
    CpuBudget(long time, long used) {
        this.time = time;
        this.used = used;
    }

    /**
     * Takes account of what has been used since it was asked last.
     *
     * @param percent of one CPU that it may have; 0 for no limit
     * @return how many nanoseconds it has to rest
     */
    long rest(long now, long usedNow, long percent) {
        if (percent == 0) {
            credit = 0;
        } else {
            credit += (now - time) * percent / 100 - (usedNow - used);
            credit = Math.min(credit, CREDIT_NANOS);
        }
        time = now;
        used = usedNow;
        return credit < 0 ? -credit * 100 / percent : 0;
    }
}
