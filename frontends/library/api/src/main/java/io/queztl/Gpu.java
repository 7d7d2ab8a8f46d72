package io.queztl;

public final class Gpu {
    private Gpu() {}

    public static native Gpu simulator();

    public static native Gpu host();

    public static native Gpu cluster();

    public native Gpu memory(MiB amount);

    public native Gpu time(int percent);
}
