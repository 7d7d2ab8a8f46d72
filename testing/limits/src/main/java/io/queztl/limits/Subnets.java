package io.queztl.limits;

/** Loopback addresses for nodes, which all listen on the same ports. */
public final class Subnets {
    /** Demo clusters and training runs use the subnets below 127.100. */
    private static final int FIRST = 100;

    private Subnets() {}

    /** Returns the start of the addresses of a /24 that no other test gets, with its last dot. */
    public static String reserve() {
        int number = Ports.reserve();
        return "127.%d.%d.".formatted(FIRST + number / 256, number % 256);
    }
}
