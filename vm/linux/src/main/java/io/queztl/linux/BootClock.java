package io.queztl.linux;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * {@code CLOCK_BOOTTIME}: the time since the host booted. It is the same in all processes, is never
 * set, and also advances while the host is suspended.
 */
public final class BootClock {
    private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");

    private BootClock() {}

    /** Returns the time in nanoseconds. */
    public static long nanos() {
        return PosixClock.nanos(PosixClock.BOOTTIME);
    }

    /** Returns the id of this boot; times of different boots cannot be compared. */
    public static String bootId() throws IOException {
        return Files.readString(BOOT_ID).strip();
    }
}
