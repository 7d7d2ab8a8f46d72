package io.queztl;

import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.vmm.config.NetConfig;
import org.jspecify.annotations.Nullable;

/**
 * A TAP interface of the host, for {@link VmBuilder#tap}. Without {@code CAP_NET_ADMIN} it must
 * exist and belong to the user. This class is immutable: the methods return copies.
 */
public final class Tap {
    private final String name;
    private final @Nullable String bridge;
    private final int queues;
    private final @Nullable String address;
    private final @Nullable String hostAddress;

    private Tap(
            String name,
            @Nullable String bridge,
            int queues,
            @Nullable String address,
            @Nullable String hostAddress) {
        this.name = name;
        this.bridge = bridge;
        this.queues = queues;
        this.address = address;
        this.hostAddress = hostAddress;
    }

    /** Returns the interface with this name; it is created if it does not exist. */
    public static Tap named(String name) {
        return new Tap(name, null, 1, null, null);
    }

    /** Adds the interface to a bridge of the host. */
    public Tap bridge(String bridgeName) {
        return new Tap(name, bridgeName, queues, address, hostAddress);
    }

    /** Sets the number of queue pairs; the default is 1. */
    public Tap queues(int count) {
        return new Tap(name, bridge, count, address, hostAddress);
    }

    /**
     * Sets the guest's address, such as {@code 192.168.7.2/24}; for an OCI image or the stock
     * guest.
     */
    public Tap address(String ipv4) {
        return new Tap(name, bridge, queues, ipv4, hostAddress);
    }

    /**
     * Sets the address of the host's end, such as {@code 192.168.7.1/24}, which is also the guest's
     * gateway.
     */
    public Tap hostAddress(String ipv4) {
        return new Tap(name, bridge, queues, address, ipv4);
    }

    void addTo(VmSpecBuilder spec) {
        spec.tap(new NetConfig.TapLink(name, bridge, queues, address, hostAddress));
    }

    /** Returns it in the syntax of {@code --net}. */
    String text() {
        return "tap,queues="
                + queues
                + option("name", name)
                + option("bridge", bridge)
                + option("ip", address)
                + option("host-ip", hostAddress);
    }

    private static String option(String key, @Nullable String value) {
        return value == null || value.isEmpty() ? "" : "," + key + "=" + value;
    }
}
