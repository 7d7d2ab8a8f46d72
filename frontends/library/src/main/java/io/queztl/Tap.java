package io.queztl;

import io.queztl.api.spec.VmSpecBuilder;
import org.jspecify.annotations.Nullable;

/**
 * A TAP interface of the host, for {@link VmBuilder#tap}. Without {@code CAP_NET_ADMIN} it must
 * exist and belong to the user. This class is immutable: the methods return copies.
 */
public final class Tap {
    private final String name;
    private final @Nullable String bridge;
    private final int queues;

    private Tap(String name, @Nullable String bridge, int queues) {
        this.name = name;
        this.bridge = bridge;
        this.queues = queues;
    }

    /** Returns the interface with this name; it is created if it does not exist. */
    public static Tap named(String name) {
        return new Tap(name, null, 1);
    }

    /** Adds the interface to a bridge of the host. */
    public Tap bridge(String bridgeName) {
        return new Tap(name, bridgeName, queues);
    }

    /** Sets the number of queue pairs; the default is 1. */
    public Tap queues(int count) {
        return new Tap(name, bridge, count);
    }

    void addTo(VmSpecBuilder spec) {
        spec.tap(name, bridge, queues);
    }
}
