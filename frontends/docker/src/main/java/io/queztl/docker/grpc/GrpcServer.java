package io.queztl.docker.grpc;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import org.apache.ratis.thirdparty.io.grpc.HandlerRegistry;
import org.apache.ratis.thirdparty.io.grpc.Server;
import org.apache.ratis.thirdparty.io.grpc.ServerMethodDefinition;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;
import org.apache.ratis.thirdparty.io.netty.channel.local.LocalServerChannel;
import org.jspecify.annotations.Nullable;

/** Answers the calls of one connection. */
public final class GrpcServer {
    private static final int MAX_CALLS = 256;

    /**
     * Handles calls, each on a thread of its own, which is interrupted if the call is cancelled.
     */
    @FunctionalInterface
    public interface Service {
        /**
         * Handles one call, whose status is OK if this returns.
         *
         * @throws GrpcException to answer with another status
         */
        void handle(IncomingCall call) throws IOException, InterruptedException;
    }

    private GrpcServer() {}

    /** Serves until the connection ends, and then cancels all calls. */
    public static void run(Service service, InputStream in, OutputStream out)
            throws IOException, InterruptedException {
        HandlerRegistry everyMethod =
                new HandlerRegistry() {
                    @Override
                    public ServerMethodDefinition<?, ?> lookupMethod(
                            String name, @Nullable String authority) {
                        return ServerMethodDefinition.create(
                                Message.method(name),
                                (call, metadata) ->
                                        new IncomingCall(call, metadata).listen(service));
                    }
                };
        try (Bridge bridge = new Bridge(in, out)) {
            Server server =
                    NettyServerBuilder.forAddress(bridge.address)
                            .channelType(LocalServerChannel.class)
                            .bossEventLoopGroup(bridge.loop)
                            .workerEventLoopGroup(bridge.loop)
                            .directExecutor()
                            .maxConcurrentCallsPerConnection(MAX_CALLS)
                            .fallbackHandlerRegistry(everyMethod)
                            .build()
                            .start();
            try {
                bridge.connect();
                bridge.run();
            } finally {
                server.shutdownNow();
            }
        }
    }
}
