package io.queztl.devices.legacy;

import io.queztl.machine.bus.BusDevice;
import io.queztl.machine.time.Clock;

/**
 * The host's date, from which the agent sets the guest's: seconds since 1970 in the first 32-bit
 * port, and nanoseconds in the second. Unlike a message, a read cannot be outdated when it arrives.
 * No state.
 */
public final class HostDate implements BusDevice {
    /** Number of ports. */
    public static final int PORTS = 8;

    private static final long SECOND = 1_000_000_000L;

    private final Clock clock;

    /** Creates the device. */
    public HostDate(Clock clock) {
        this.clock = clock;
    }

    @Override
    public long read(long offset, int size) {
        long now = clock.wallNanos();
        return offset == 0 ? Math.floorDiv(now, SECOND) : Math.floorMod(now, SECOND);
    }

    @Override
    public void write(long offset, int size, long value) {}
}
