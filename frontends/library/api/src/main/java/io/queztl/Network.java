package io.queztl;

public final class Network {
    private Network() {}

    public static native Network named(String name);

    public native Network alias(String alias);

    public native Network address(String ipv4);
}
