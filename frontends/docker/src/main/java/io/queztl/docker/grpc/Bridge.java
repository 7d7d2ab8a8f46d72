package io.queztl.docker.grpc;

import io.queztl.base.process.NettySettings;
import io.queztl.linux.Log;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.UUID;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.apache.ratis.thirdparty.io.netty.bootstrap.Bootstrap;
import org.apache.ratis.thirdparty.io.netty.bootstrap.ServerBootstrap;
import org.apache.ratis.thirdparty.io.netty.buffer.ByteBuf;
import org.apache.ratis.thirdparty.io.netty.buffer.ByteBufUtil;
import org.apache.ratis.thirdparty.io.netty.buffer.Unpooled;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.DefaultEventLoop;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoop;
import org.apache.ratis.thirdparty.io.netty.channel.SimpleChannelInboundHandler;
import org.apache.ratis.thirdparty.io.netty.channel.local.LocalAddress;
import org.apache.ratis.thirdparty.io.netty.channel.local.LocalChannel;
import org.apache.ratis.thirdparty.io.netty.channel.local.LocalServerChannel;

/**
 * Joins the streams of a client's connection to gRPC, which wants to listen or connect by itself.
 * It does that at an address within this process, and the bridge is the other end. Each bridge has
 * its own event loop, which may therefore block while the client does not read.
 */
final class Bridge implements AutoCloseable {
    private static final int BUFFER_BYTES = 1 << 16;
    private static final int CONNECT_SECONDS = 60;

    /** Netty warns of each socket option that a local channel lacks. */
    private static final Logger LIBRARY = Logger.getLogger("org.apache.ratis");

    static {
        if (LIBRARY.getLevel() == null) {
            LIBRARY.setLevel(Level.OFF);
        }
        NettySettings.apply();
    }

    final LocalAddress address = new LocalAddress("queztl-" + UUID.randomUUID());
    final EventLoop loop =
            new DefaultEventLoop(Thread.ofVirtual().name("queztl-grpc-io").factory());

    private final InputStream in;
    private final OutputStream out;
    private final BlockingQueue<Channel> connected = new ArrayBlockingQueue<>(1);

    Bridge(InputStream in, OutputStream out) {
        this.in = in;
        this.out = out;
    }

    /** Connects to the gRPC server at the address. */
    void connect() throws InterruptedException {
        new Bootstrap()
                .group(loop)
                .channel(LocalChannel.class)
                .handler(new Output())
                .connect(address)
                .sync();
    }

    /** Accepts one gRPC client at the address. */
    void listen() throws InterruptedException {
        new ServerBootstrap()
                .group(loop)
                .channel(LocalServerChannel.class)
                .childHandler(new Output())
                .bind(address)
                .sync();
    }

    /** Passes the client's bytes to gRPC until either has ended the connection. */
    void run() throws IOException, InterruptedException {
        Channel channel = connected.poll(CONNECT_SECONDS, TimeUnit.SECONDS);
        if (channel == null) {
            throw new IOException("gRPC did not connect");
        }
        try {
            byte[] bytes = new byte[BUFFER_BYTES];
            int count = in.read(bytes);
            while (count >= 0
                    && channel.writeAndFlush(Unpooled.copiedBuffer(bytes, 0, count))
                            .await()
                            .isSuccess()) {
                count = in.read(bytes);
            }
        } finally {
            channel.close();
        }
    }

    /** Passes gRPC's bytes to the client. */
    private final class Output extends SimpleChannelInboundHandler<ByteBuf> {
        @Override
        public void channelActive(ChannelHandlerContext context) {
            Channel channel = context.channel();
            if (channel.parent() != null) {
                channel.parent().close();
            }
            connected.add(channel);
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, ByteBuf bytes)
                throws IOException {
            out.write(ByteBufUtil.getBytes(bytes));
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable e) {
            Log.debug(Bridge.class, "writing to a client", new IOException(e));
            context.close();
        }
    }

    /** Ends the event loop once gRPC has had no work for it for a while. */
    @Override
    public void close() {
        loop.shutdownGracefully();
    }
}
