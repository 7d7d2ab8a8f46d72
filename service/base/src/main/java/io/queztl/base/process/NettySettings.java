package io.queztl.base.process;

/** The settings of the Netty in the {@code ratis} jar, which it reads once for the process. */
public final class NettySettings {
    private NettySettings() {}

    /** Sets them; call it before the first use of Netty or gRPC. */
    public static void apply() {
        String netty = "org.apache.ratis.thirdparty.io.netty.";
        System.setProperty(netty + "transport.noNative", "true");
        System.setProperty(netty + "handler.ssl.noOpenSsl", "true");
        System.setProperty(netty + "eventLoopThreads", "2");
        // Netty's pools hold megabytes for each thread.
        System.setProperty(netty + "allocator.type", "unpooled");
        System.setProperty("org.apache.ratis.thirdparty.io.grpc.netty.useCustomAllocator", "false");
    }
}
