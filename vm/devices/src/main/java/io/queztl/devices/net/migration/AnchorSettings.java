package io.queztl.devices.net.migration;

import java.time.Duration;

/**
 * Where the source of a migration listens as an anchor, and for how long.
 *
 * @param host the name or address by which other nodes reach this one
 * @param firstPort the first port to try; 0 for any
 * @param lastPort the last one
 * @param key the secret for {@link RelayTransport}
 * @param linger how long after the migration the remaining connections are reset
 */
public record AnchorSettings(
        String host, int firstPort, int lastPort, String key, Duration linger) {
    /** Omits the key. */
    @Override
    public String toString() {
        return "%s:%d-%d for %s".formatted(host, firstPort, lastPort, linger);
    }
}
