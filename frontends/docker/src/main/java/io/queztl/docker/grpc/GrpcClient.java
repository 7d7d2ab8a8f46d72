package io.queztl.docker.grpc;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.Channel;
import org.apache.ratis.thirdparty.io.grpc.ClientInterceptors;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.stub.ClientCalls;
import org.apache.ratis.thirdparty.io.grpc.stub.MetadataUtils;
import org.apache.ratis.thirdparty.io.netty.channel.local.LocalAddress;
import org.apache.ratis.thirdparty.io.netty.channel.local.LocalChannel;

/** Makes calls on a connection whose other end is a gRPC server. */
public final class GrpcClient implements AutoCloseable {
    /** An idle channel would disconnect, and cannot connect again; this long a time is never. */
    private static final int IDLE_DAYS = 30;

    private final Bridge bridge;
    private final ManagedChannel channel;

    /** Calls make progress only during {@link #run}. */
    public GrpcClient(InputStream in, OutputStream out) throws InterruptedException {
        bridge = new Bridge(in, out);
        bridge.listen();
        channel =
                NettyChannelBuilder.forAddress(bridge.address)
                        .channelType(LocalChannel.class, LocalAddress.class)
                        .eventLoopGroup(bridge.loop)
                        .usePlaintext()
                        .overrideAuthority("localhost")
                        .directExecutor()
                        .disableRetry()
                        .idleTimeout(IDLE_DAYS, TimeUnit.DAYS)
                        .build();
        channel.getState(true);
    }

    /** Carries the calls until the connection ends. */
    public void run() throws IOException, InterruptedException {
        bridge.run();
    }

    /**
     * Begins a call; the caller closes it.
     *
     * @param method such as {@code package.Service/Method}
     * @param metadata in printable ASCII; names may be repeated
     */
    public OutgoingCall call(String method, List<Map.Entry<String, String>> metadata) {
        Metadata headers = new Metadata();
        for (Map.Entry<String, String> each : metadata) {
            headers.put(
                    Metadata.Key.of(each.getKey(), Metadata.ASCII_STRING_MARSHALLER),
                    each.getValue());
        }
        Channel withHeaders =
                ClientInterceptors.intercept(
                        channel, MetadataUtils.newAttachHeadersInterceptor(headers));
        return new OutgoingCall(
                ClientCalls.blockingBidiStreamingCall(
                        withHeaders, Message.method(method), CallOptions.DEFAULT));
    }

    /** Makes a call that has one request and one response. */
    public Message call(String method, Message request) throws IOException {
        try (OutgoingCall call = call(method, List.of())) {
            call.send(request);
            call.endRequests();
            return call.next();
        }
    }

    /** Fails all calls. */
    @Override
    public void close() {
        channel.shutdownNow();
        bridge.close();
    }
}
