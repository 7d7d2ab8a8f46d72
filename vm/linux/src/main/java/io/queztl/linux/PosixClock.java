package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.TimeUnit;

/** {@code clock_gettime(2)}. */
final class PosixClock {
    static final int THREAD_CPUTIME = 3;
    static final int BOOTTIME = 7;

    private static final LibcFunction CLOCK_GETTIME = LibcFunction.ofInt("clock_gettime");
    private static final ThreadLocal<MemorySegment> TIMESPEC =
            ThreadLocal.withInitial(() -> Arena.ofAuto().allocate(Libc.LONG, 2));

    private PosixClock() {}

    static long nanos(int clock) {
        MemorySegment time = TIMESPEC.get();
        LibcFunction.checked(
                "clock_gettime",
                CLOCK_GETTIME.once(LibcFunction.errno(), clock, time.address(), 0, 0, 0, 0));
        return TimeUnit.SECONDS.toNanos(time.getAtIndex(Libc.LONG, 0))
                + time.getAtIndex(Libc.LONG, 1);
    }
}
