package io.queztl.e2e.support;

import io.queztl.limits.Ports;

/** Loopback addresses for programs that listen on fixed ports, as members of a cluster do. */
public final class Loopback {
    private Loopback() {}

    /** Returns the first three numbers, with their dots, of addresses that no other test gets. */
    public static String subnet() {
        int unique = Ports.reserve();
        return "127.%d.%d.".formatted(unique >> 8, unique & 0xff);
    }
}
