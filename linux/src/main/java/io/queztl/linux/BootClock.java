package io.queztl.linux;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/**
 * {@code CLOCK_BOOTTIME}: the time since the host booted. It is the same in all processes, is never
 * set, and also advances while the host is suspended.
 */
public final class BootClock {
    private static final int CLOCK_BOOTTIME = 7;
    private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");
    private static final LibcFunction CLOCK_GETTIME = LibcFunction.ofInt("clock_gettime");
    private static final ThreadLocal<MemorySegment> TIMESPEC =
            ThreadLocal.withInitial(() -> Arena.ofAuto().allocate(Libc.LONG, 2));

    private BootClock() {}

    /** Returns the time in nanoseconds. */
    public static long nanos() {
        MemorySegment time = TIMESPEC.get();
        LibcFunction.checked(
                "clock_gettime",
                CLOCK_GETTIME.once(
                        LibcFunction.errno(), CLOCK_BOOTTIME, time.address(), 0, 0, 0, 0));
        return TimeUnit.SECONDS.toNanos(time.getAtIndex(Libc.LONG, 0))
                + time.getAtIndex(Libc.LONG, 1);
    }

    /** Returns the id of this boot; times of different boots cannot be compared. */
    public static String bootId() throws IOException {
        return Files.readString(BOOT_ID).strip();
    }
}
