package io.queztl.linux;

import io.queztl.linux.UcxLibrary.Function;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A stream of bytes to another process through UCX, which chooses RDMA, shared memory or TCP. One
 * thread may read while another writes. Not every transport notices that the other process has
 * ended. UCX's objects last as long as this process, because the other end may still write to them.
 */
public final class UcxStream implements Closeable {
    private static final int BUFFER = 64 << 10;
    private static final long FIRST_FIELD = 1;
    private static final long ERROR_HANDLER_FIELD = 4, ERROR_HANDLER = 24;
    private static final int THREAD_MODE_SERIALIZED = 1;
    private static final int IN_PROGRESS = 1, BUSY = -15, LAST_ERROR = -100;
    private static final short POLLIN = 1;
    private static final long RETRY_NANOS = 20_000;
    private static final LibcFunction POLL = LibcFunction.ofInt("poll");

    private final UcxLibrary ucx = UcxLibrary.get();
    private final Function progress = ucx.function("ucp_worker_progress");
    private final Function arm = ucx.function("ucp_worker_arm");
    private final Function signal = ucx.function("ucp_worker_signal");
    private final Function send = ucx.function("ucp_stream_send_nbx");
    private final Function status = ucx.function("ucp_request_check_status");
    private final Function free = ucx.function("ucp_request_free");
    private final Function receive = ucx.function("ucp_stream_recv_data_nb");
    private final Function release = ucx.function("ucp_stream_data_release");

    @SuppressWarnings("restricted")
    private final MemorySegment everything = MemorySegment.NULL.reinterpret(Long.MAX_VALUE);

    private final MemorySegment outgoing = Arena.global().allocate(BUFFER);
    private final MemorySegment noParameters = parameters(Arena.global());
    private final MemorySegment result = Arena.global().allocate(Libc.LONG, 2);
    private final MemorySegment pollEntry = Arena.global().allocate(Libc.LONG);
    private final long worker;
    private volatile boolean closed;

    // Guarded by this, as are all calls but signal.
    private long endpoint;
    private long data;
    private long dataBytes;
    private long dataRead;

    /**
     * Creates one end.
     *
     * @throws IOException if UCX is not installed, or finds no transport
     */
    public UcxStream() throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment parameters = parameters(arena);
            parameters.set(Libc.LONG, 0, FIRST_FIELD);
            parameters.set(Libc.INT, 8, THREAD_MODE_SERIALIZED);
            worker = create("ucp_worker_create", ucx.context, parameters.address());
        }
        Function descriptor = ucx.function("ucp_worker_get_efd");
        descriptor.check((byte) descriptor.call(worker, pollEntry.address()));
        pollEntry.set(ValueLayout.JAVA_SHORT, 4, POLLIN);
    }

    /** Returns why this process cannot use UCX, or null if it can. */
    public static @Nullable String problem() {
        try {
            UcxLibrary.get();
            return null;
        } catch (IOException e) {
            return e.getMessage();
        }
    }

    private static MemorySegment parameters(Arena arena) {
        return arena.allocate(UcxLibrary.PARAMETER_BYTES, Long.BYTES);
    }

    /** Calls a function whose third argument receives a word, and returns that. */
    private long create(String name, long first, long second) throws IOException {
        Function function = ucx.function(name);
        function.check((byte) function.call(first, second, result.address(), 0, 0));
        return result.get(Libc.LONG, 0);
    }

    /** Returns what the other end needs for {@link #connect}. */
    public synchronized byte[] address() throws IOException {
        long bytes = create("ucp_worker_get_address", worker, result.address() + Long.BYTES);
        long address = result.get(Libc.LONG, Long.BYTES);
        byte[] copy = everything.asSlice(address, bytes).toArray(ValueLayout.JAVA_BYTE);
        ucx.function("ucp_worker_release_address").call(worker, address);
        return copy;
    }

    /** Connects to the other end, which does the same. UCX trusts the address. */
    public synchronized void connect(byte[] address) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment parameters = parameters(arena);
            parameters.set(Libc.LONG, 0, FIRST_FIELD | ERROR_HANDLER_FIELD);
            parameters.set(Libc.LONG, ERROR_HANDLER, errorHandler().address());
            parameters.set(
                    Libc.LONG, 8, arena.allocateFrom(ValueLayout.JAVA_BYTE, address).address());
            endpoint = create("ucp_ep_create", worker, parameters.address());
        }
    }

    /**
     * Returns a C function that closes this end. Without one, an error of an RDMA transport aborts
     * the process. The error mode stays the default, since the other excludes shared memory.
     */
    @SuppressWarnings("restricted")
    private MemorySegment errorHandler() {
        try {
            return Linker.nativeLinker()
                    .upcallStub(
                            MethodHandles.lookup()
                                    .bind(this, "close", MethodType.methodType(void.class)),
                            FunctionDescriptor.ofVoid(),
                            Arena.global());
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Waits for some bytes; returns how many, or -1 once this end is closed. */
    public int read(byte[] target, int start, int length) throws IOException {
        while (!closed) {
            synchronized (this) {
                if (data != 0 || fetch()) {
                    return take(target, start, length);
                }
            }
            // Closing signals the worker, but arming it may have consumed that.
            if (!closed) {
                POLL.once(LibcFunction.errno(), pollEntry.address(), 1, -1, 0, 0, 0);
            }
        }
        return -1;
    }

    /**
     * Gets the next piece of data; false if there is none, and the worker's descriptor is armed.
     */
    private boolean fetch() throws IOException {
        while (true) {
            long piece = checked(receive, receive.call(endpoint, result.address()));
            if (piece != 0) {
                data = piece;
                dataBytes = result.get(Libc.LONG, 0);
                dataRead = 0;
                return true;
            }
            if ((int) progress.call(worker, 0) == 0) {
                int armed = (byte) arm.call(worker, 0);
                if (armed != BUSY) {
                    arm.check(armed);
                    return false;
                }
            }
        }
    }

    private int take(byte[] target, int start, int length) {
        int count = (int) Math.min(length, dataBytes - dataRead);
        MemorySegment.copy(
                everything, ValueLayout.JAVA_BYTE, data + dataRead, target, start, count);
        dataRead += count;
        if (dataRead == dataBytes) {
            release.call(endpoint, data);
            data = 0;
        }
        return count;
    }

    /** Returns a pointer that is not an error's status. */
    private static long checked(Function function, long pointer) throws IOException {
        function.check(pointer >= LAST_ERROR && pointer < 0 ? (int) pointer : 0);
        return pointer;
    }

    /** Sends bytes, and waits while the other end has no room for them. */
    public void write(byte[] source, int start, int length) throws IOException {
        for (int done = 0; done < length; done += BUFFER) {
            int count = Math.min(BUFFER, length - done);
            long request;
            synchronized (this) {
                checkOpen();
                MemorySegment.copy(source, start + done, outgoing, ValueLayout.JAVA_BYTE, 0, count);
                request =
                        checked(
                                send,
                                send.call(
                                        endpoint,
                                        outgoing.address(),
                                        count,
                                        noParameters.address(),
                                        0));
            }
            while (request != 0 && !complete(request)) {
                LockSupport.parkNanos(RETRY_NANOS);
            }
        }
    }

    private synchronized boolean complete(long request) throws IOException {
        checkOpen();
        if ((int) progress.call(worker, 0) != 0) {
            // That may have taken in data, for which the reader waits.
            signal.call(worker, 0);
        }
        int outcome = (byte) status.call(request, 0);
        if (outcome != IN_PROGRESS) {
            free.call(request, 0);
            send.check(outcome);
        }
        return outcome != IN_PROGRESS;
    }

    private void checkOpen() throws IOException {
        if (closed) {
            throw new IOException("the connection is closed");
        }
    }

    /** Wakes the reader and the writer. */
    @Override
    public void close() {
        closed = true;
        signal.call(worker, 0);
    }
}
