package io.queztl.devices.virtio;

import io.queztl.linux.Log;
import org.jspecify.annotations.Nullable;

/** Counts a driver's errors and logs only the first few, since a guest can repeat them forever. */
final class GuestErrors {
    private static final int LOGGED = 10;

    private final String device;
    private long count;
    private @Nullable String last;

    GuestErrors(String device) {
        this.device = device;
    }

    synchronized void add(String message) {
        last = message;
        if (++count <= LOGGED) {
            Log.debugf(GuestErrors.class, "%s: %s", device, message);
        }
    }

    synchronized long count() {
        return count;
    }

    /** The last one, or null. */
    synchronized @Nullable String last() {
        return last;
    }
}
