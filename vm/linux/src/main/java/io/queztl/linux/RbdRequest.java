package io.queztl.linux;

import static io.queztl.linux.CephFunction.*;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandles;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * An asynchronous request to an {@link RbdHandle}. A thread starts it and waits for it, and may
 * reuse it once it is complete. librbd reads and writes the caller's memory directly.
 *
 * <p>Ceph cannot cancel a request. One that its thread gives up on stays reachable, together with
 * its memory, until it completes; see {@link #abandon}.
 */
public final class RbdRequest {
    private static final long PENDING = Long.MIN_VALUE;
    private static final int IOVEC_BYTES = 16;
    private static final int THICK_PROVISION = 1;

    private static final long CALLBACK =
            CephFunction.callback(
                    MethodHandles.lookup(),
                    "completed",
                    FunctionDescriptor.ofVoid(JAVA_LONG, JAVA_LONG));
    private static final AtomicLong KEYS = new AtomicLong();
    private static final Map<Long, RbdRequest> IN_FLIGHT = new ConcurrentHashMap<>();

    private final Long key = KEYS.incrementAndGet();
    private final MemorySegment completion = Arena.ofAuto().allocate(JAVA_LONG);
    private MemorySegment vector = MemorySegment.NULL;
    private volatile MemorySegment memory = MemorySegment.NULL;
    private volatile Thread waiter = Thread.currentThread();
    private volatile long result;

    /** Starts to read into, or write from, pieces of a native segment. */
    public void transfer(
            RbdHandle image,
            boolean write,
            long offset,
            MemorySegment base,
            long[] offsets,
            long[] lengths,
            int count) {
        if (!base.isNative() || !base.scope().isAlive()) {
            throw new IllegalArgumentException("the memory is not native, or is closed");
        }
        if (vector.byteSize() < (long) count * IOVEC_BYTES) {
            vector = Arena.ofAuto().allocate(2L * count * IOVEC_BYTES, 8);
        }
        for (int i = 0; i < count; i++) {
            Objects.checkFromIndexSize(offsets[i], lengths[i], base.byteSize());
            vector.setAtIndex(JAVA_LONG, 2L * i, base.address() + offsets[i]);
            vector.setAtIndex(JAVA_LONG, 2L * i + 1, lengths[i]);
        }
        memory = base;
        CephFunction function = write ? RBD_AIO_WRITEV : RBD_AIO_READV;
        started(function.invoke(image.handle, vector.address(), count, offset, begin(), 0));
    }

    /** Starts a flush. */
    public void flush(RbdHandle image) {
        started(RBD_AIO_FLUSH.invoke(image.handle, begin(), 0, 0, 0, 0));
    }

    /** Starts to discard less than 2 GiB. */
    public void discard(RbdHandle image, long offset, long length) {
        started(RBD_AIO_DISCARD.invoke(image.handle, offset, length, begin(), 0, 0));
    }

    /** Starts to write less than 2 GiB of zeroes. */
    public void writeZeroes(RbdHandle image, long offset, long length, boolean mayUnmap) {
        started(
                RBD_AIO_WRITE_ZEROES.invoke(
                        image.handle, offset, length, begin(), mayUnmap ? 0 : THICK_PROVISION, 0));
    }

    private long begin() {
        waiter = Thread.currentThread();
        result = PENDING;
        IN_FLIGHT.put(key, this);
        RBD_AIO_CREATE_COMPLETION.invoke(key, CALLBACK, completion.address(), 0, 0, 0);
        return completion.get(JAVA_LONG, 0);
    }

    private void started(long status) {
        if ((int) status < 0) {
            finish(completion.get(JAVA_LONG, 0), (int) status);
        }
    }

    /** Runs on a thread of librbd. */
    private static void completed(long completion, long key) {
        RbdRequest request = IN_FLIGHT.get(key);
        if (request != null) {
            request.finish(completion, RBD_AIO_GET_RETURN_VALUE.invoke(completion, 0, 0, 0, 0, 0));
        }
    }

    private void finish(long handle, long value) {
        RBD_AIO_RELEASE.invoke(handle, 0, 0, 0, 0, 0);
        IN_FLIGHT.remove(key);
        Thread thread = waiter;
        result = value;
        LockSupport.unpark(thread);
    }

    /** Waits for the request; false if it is still in flight after that time. */
    public boolean await(long nanos) {
        long deadline = System.nanoTime() + nanos;
        boolean interrupted = false;
        for (long left = nanos;
                result == PENDING && left > 0;
                left = deadline - System.nanoTime()) {
            LockSupport.parkNanos(this, left);
            interrupted |= Thread.interrupted();
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        return result != PENDING;
    }

    /** Returns minus errno if the request has failed; for a read, the number of bytes. */
    public long result() {
        return result;
    }

    /**
     * Gives up on a request in flight. Its memory must be an automatic arena's or an {@link Mmap},
     * which is then never unmapped.
     *
     * @return false if it is not in flight
     */
    public boolean abandon() {
        if (result != PENDING) {
            return false;
        }
        Mmap.retain(memory);
        return true;
    }
}
