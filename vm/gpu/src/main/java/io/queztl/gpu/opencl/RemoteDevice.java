package io.queztl.gpu.opencl;

import io.queztl.gpu.clang.Build;
import io.queztl.gpu.clang.OpenClCompiler;
import io.queztl.gpu.clang.Source;
import java.io.EOFException;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The simulator of another node, for one session. It is a client of the same messages that the
 * guest sends, and connects at its first use. Programs are compiled on the VM's own node.
 */
final class RemoteDevice implements Device {
    private static final int TIMEOUT_MILLIS = 30_000;
    private static final int PIECE = 256 << 10;
    private static final int MAX_KERNELS = 1 << 16;
    private static final byte[] NO_DATA = {};

    final String node;
    private final Device local;
    private final Lenders lenders;
    private volatile Lenders.@Nullable Link link;
    private volatile boolean closed;

    /**
     * @param local the VM's own simulator
     */
    RemoteDevice(String node, Device local, Lenders lenders) {
        this.node = node;
        this.local = local;
        this.lenders = lenders;
    }

    @Override
    public int format() {
        return local.format();
    }

    @Override
    public DeviceInfo info() {
        return local.info().on(node);
    }

    @Override
    public Build compile(OpenClCompiler clang, Source source) {
        return local.compile(clang, source);
    }

    @Override
    public Build link(OpenClCompiler clang, List<byte[]> objects, boolean library) {
        return local.link(clang, objects, library);
    }

    private Fields ask(Message request, byte[] data) {
        ByteBuffer bytes = request.finish();
        int operation = bytes.getInt(0);
        try {
            Lenders.Link open = connection();
            open.socket().setSoTimeout(operation == Operation.RUN.number() ? 0 : TIMEOUT_MILLIS);
            open.out().write(bytes.array());
            open.out().write(data, 0, operation == Operation.WRITE.number() ? data.length : 0);
            ByteBuffer header = Message.buffer(Message.HEADER_BYTES);
            fill(header.array(), 0, open);
            int size = header.getInt(Message.FIELD_BYTES_AT);
            if (size < 0 || size > Message.MAX_FIELD_BYTES) {
                throw new IOException("its reply is malformed");
            }
            ByteBuffer reply = Message.buffer(Message.HEADER_BYTES + size);
            fill(reply.array(), Message.HEADER_BYTES, open);
            Fields fields = new Fields(reply);
            if (header.getInt(0) != Status.SUCCESS) {
                throw new Refusal(header.getInt(0), text(fields));
            }
            if (operation == Operation.READ.number()) {
                fill(data, 0, open);
            }
            return fields;
        } catch (IOException e) {
            close();
            throw new Refusal(
                    Status.OUT_OF_RESOURCES,
                    "the GPU of node '%s' is lost: %s".formatted(node, e.getMessage()));
        }
    }

    private Lenders.Link connection() throws IOException {
        Lenders.Link open = link;
        if (open == null && !closed) {
            link = open = lenders.connect(node);
        }
        if (open == null || closed) {
            throw new IOException("the connection has ended");
        }
        return open;
    }

    private static void fill(byte[] bytes, int start, Lenders.Link from) throws IOException {
        if (from.in().readNBytes(bytes, start, bytes.length - start) < bytes.length - start) {
            throw new EOFException("the connection has ended");
        }
    }

    private static String text(Fields fields) {
        return fields.text().replace("\0", "");
    }

    private static Message request(Operation operation) {
        return new Message(operation.number());
    }

    private void release(Operation operation, int handle) {
        try {
            ask(request(operation).int32(handle), NO_DATA);
        } catch (Refusal e) {
            // It has gone with the connection.
        }
    }

    @Override
    public Buffer allocate(long size, long address) {
        return new RemoteBuffer(
                this, ask(request(Operation.ALLOCATE).int64(size), NO_DATA).int32(), size);
    }

    private record RemoteBuffer(RemoteDevice device, int handle, long size) implements Buffer {
        @Override
        public long address() {
            return 0;
        }

        @Override
        public void write(long offset, MemorySegment from) {
            for (long at = 0; at < from.byteSize(); at += PIECE) {
                byte[] piece =
                        from.asSlice(at, Math.min(PIECE, from.byteSize() - at))
                                .toArray(ValueLayout.JAVA_BYTE);
                device.ask(
                        request(Operation.WRITE)
                                .int32(handle)
                                .int64(offset + at)
                                .data(piece.length),
                        piece);
            }
        }

        @Override
        public void read(long offset, MemorySegment to) {
            for (long at = 0; at < to.byteSize(); at += PIECE) {
                byte[] piece = new byte[(int) Math.min(PIECE, to.byteSize() - at)];
                device.ask(
                        request(Operation.READ)
                                .int32(handle)
                                .int64(offset + at)
                                .int64(piece.length),
                        piece);
                to.asSlice(at).copyFrom(MemorySegment.ofArray(piece));
            }
        }

        @Override
        public void free() {
            device.release(Operation.FREE, handle);
        }
    }

    @Override
    public Module load(byte[] code) {
        Fields in =
                ask(
                        request(Operation.LOAD)
                                .block(new Binary(format(), Binary.EXECUTABLE, code).bytes()),
                        NO_DATA);
        String _ = text(in);
        int handle = in.int32();
        return new RemoteModule(
                this,
                handle,
                Stream.generate(() -> function(in)).limit(in.count(MAX_KERNELS)).toList());
    }

    private static Function function(Fields in) {
        return new Function(
                text(in),
                List.of(in.int32(), in.int32(), in.int32()),
                in.int32(),
                in.int64(),
                in.int64(),
                Stream.generate(() ->
                                new Parameter(
                                        in.int32(), in.int32(), text(in), text(in), in.int32()))
                        .limit(in.count(MAX_KERNELS))
                        .toList());
    }

    private record RemoteModule(RemoteDevice device, int handle, List<Function> functions)
            implements Module {
        @Override
        public Execution launch(int kernel, Range range, List<Binding> arguments) {
            Message run =
                    request(Operation.RUN).int32(handle).int32(kernel).int32(range.global().length);
            for (int i = 0; i < range.global().length; i++) {
                run.int64(range.offset()[i]).int64(range.global()[i]).int64(range.local()[i]);
            }
            for (Binding argument : arguments) {
                switch (argument) {
                    case Binding.Pointer(Buffer buffer, long offset) ->
                            run.int32(Requests.POINTER)
                                    .int32(buffer instanceof RemoteBuffer own ? own.handle : 0)
                                    .int64(offset);
                    case Binding.Local(long bytes) -> run.int32(Requests.LOCAL).int64(bytes);
                    case Binding.Value(byte[] bytes) -> run.int32(Requests.VALUE).block(bytes);
                }
            }
            return device.new RemoteLaunch(run);
        }

        @Override
        public void unload() {
            device.release(Operation.UNLOAD, handle);
        }
    }

    /** It cannot be suspended. */
    private final class RemoteLaunch implements Execution {
        private final Message request;
        private byte[] printed = NO_DATA;

        RemoteLaunch(Message request) {
            this.request = request;
        }

        @Override
        public long run(long firstGroup) {
            Fields reply = ask(request, NO_DATA);
            long _ = reply.int64();
            printed = reply.block();
            return 1;
        }

        @Override
        public void stop() {
            close();
        }

        @Override
        public byte[] takeOutput() {
            return printed;
        }
    }

    /** Ends the session on the other node, which stops its kernel and frees its memory. */
    @Override
    public void close() {
        closed = true;
        Lenders.Link open = link;
        try {
            if (open != null) {
                open.socket().close();
            }
        } catch (IOException e) {
            // It is closed anyway.
        }
    }
}
