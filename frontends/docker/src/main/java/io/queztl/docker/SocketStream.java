package io.queztl.docker;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** A connection to a Unix socket, whose bytes are the data of frames. */
final class SocketStream implements VmStream {
    private final SocketChannel channel;
    private final ByteBuffer input = ByteBuffer.allocate(ExecFrames.MAX);

    SocketStream(Path socket) throws IOException {
        channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
    }

    @Override
    public ExecFrames.@Nullable Frame read() throws IOException {
        int length = channel.read(input.clear());
        return length < 0
                ? null
                : new ExecFrames.Frame(ExecFrames.OUTPUT, Arrays.copyOf(input.array(), length));
    }

    /** Discards what the server no longer reads: its response must still reach the client. */
    @Override
    public void write(int kind, byte[] bytes, int length) throws IOException {
        ByteBuffer output = ByteBuffer.wrap(bytes, 0, length);
        try {
            while (output.hasRemaining()) {
                channel.write(output);
            }
        } catch (IOException e) {
            if (!channel.isOpen()) {
                throw e;
            }
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
