package io.queztl.devices.net;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A switch, or a network between VMs, has no free port or address. */
public final class NetworkFullException extends IOException {
    private static final long serialVersionUID = 1L;

    private final @Nullable String network;

    NetworkFullException(String message, @Nullable String network) {
        super(message);
        this.network = network;
    }

    /** Returns whether a failure was caused by the network with this name being full. */
    public static boolean isCauseOf(Throwable failure, String name) {
        for (Throwable each = failure; each != null; each = each.getCause()) {
            if (each instanceof NetworkFullException full && name.equals(full.network)) {
                return true;
            }
        }
        return false;
    }
}
