package io.queztl.devices.virtio.vsock;

import io.queztl.machine.compute.ComputeService;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;

/** The host's end of a {@link VsockConnection}. No method blocks. */
sealed interface VsockPeer {
    /** Reports to this connection from now on. */
    void attach(VsockConnection connection);

    /** Returns how many bytes were read, or -1 at the end. */
    int read(ByteBuffer room) throws IOException;

    /** Returns how many bytes were taken. */
    int write(ByteBuffer bytes) throws IOException;

    /** The guest sends no more. */
    void shutdownOutput() throws IOException;

    /** Asks to be told of {@link SelectionKey#OP_READ} or OP_WRITE. */
    void await(int operation);

    void close();

    /** A Unix socket. */
    record Socket(VsockHost host, SocketChannel channel, SelectionKey key) implements VsockPeer {
        @Override
        public void attach(VsockConnection connection) {
            key.attach(connection);
        }

        @Override
        public int read(ByteBuffer room) throws IOException {
            return channel.read(room);
        }

        @Override
        public int write(ByteBuffer bytes) throws IOException {
            return channel.write(bytes);
        }

        @Override
        public void shutdownOutput() throws IOException {
            channel.shutdownOutput();
        }

        @Override
        public void await(int operation) {
            host.await(key, operation);
        }

        @Override
        public void close() {
            key.cancel();
            VsockHost.close(channel);
            host.wakeup();
        }
    }

    /** A session of the GPU, which is saved with the machine. */
    record Compute(VirtioVsock device, ComputeService service, int session) implements VsockPeer {
        @Override
        public void attach(VsockConnection connection) {
            service.listen(
                    session,
                    () -> {
                        synchronized (device.table) {
                            device.socketReady(connection, true, false);
                        }
                    });
        }

        @Override
        public int read(ByteBuffer room) {
            return (int) service.receive(session, MemorySegment.ofBuffer(room));
        }

        @Override
        public int write(ByteBuffer bytes) throws IOException {
            long taken = service.send(session, MemorySegment.ofBuffer(bytes));
            if (taken == ComputeService.ENDED) {
                throw new IOException("the session has ended");
            }
            return (int) taken;
        }

        @Override
        public void shutdownOutput() {}

        /** A session always reports replies, and takes more once its reply has been read. */
        @Override
        public void await(int operation) {}

        @Override
        public void close() {
            service.end(session);
        }
    }
}
