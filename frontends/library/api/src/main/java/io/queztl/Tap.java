package io.queztl;

public final class Tap {
    private Tap() {}

    public static native Tap named(String name);

    public native Tap bridge(String bridgeName);

    public native Tap queues(int count);

    public native Tap address(String ipv4);

    public native Tap hostAddress(String ipv4);
}
