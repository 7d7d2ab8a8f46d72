package io.queztl.machine.compute;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;

/**
 * The host's end of a guest's compute driver. A session is a stream of bytes in each direction
 * (docs/formats/compute.md), which a device carries without looking at it. Sessions have numbers so
 * that a device can keep them in its saved state.
 *
 * <p>Any thread may call any method. Those for devices do not wait for a kernel or a compiler.
 */
public interface ComputeService extends AutoCloseable {
    /** What {@link #send} and {@link #receive} return for a session that has ended. */
    long ENDED = -1;

    /**
     * What a guest has used.
     *
     * @param memoryBytes device memory that is allocated now
     * @param memoryLimit the most that can be allocated
     * @param busyNanos how long kernels have run
     * @param kernels how many have been launched
     */
    record Usage(long memoryBytes, long memoryLimit, long busyNanos, long kernels) {}

    // ---- for devices

    /** Opens a session and returns its number, or 0 if there are too many. */
    int open();

    /**
     * Sets what runs when a session has a reply, or has ended. It is called without a lock of the
     * service.
     */
    void listen(int session, Runnable ready);

    /**
     * Passes on bytes of the guest. A session takes one request at a time: the next one only after
     * its reply has been received.
     *
     * @return how many were taken, or {@link #ENDED}
     */
    long send(int session, MemorySegment bytes);

    /**
     * Fetches bytes for the guest.
     *
     * @return how many were written, 0 if there are none now, or {@link #ENDED}
     */
    long receive(int session, MemorySegment room);

    /** Ends a session: stops its kernel and frees its memory. */
    void end(int session);

    // ---- for the machine

    /** Ends all sessions. */
    void endAll();

    /** Suspends kernels until this holder is released; does not wait for them. */
    void hold(Object holder);

    /** Waits until the kernels of a held service are suspended; false on timeout. */
    boolean awaitRest(long nanos) throws InterruptedException;

    /** Releases a holder; kernels resume unless others remain. */
    void release(Object holder);

    /** Writes all sessions with their device memory. The service and its devices are at rest. */
    void save(OutputStream out) throws IOException;

    /**
     * Replaces all sessions by saved ones. The service is held.
     *
     * @throws IOException if the bytes, which are untrusted, are damaged or do not fit the device
     */
    void load(InputStream in) throws IOException;

    /** What the guest has used so far. */
    Usage usage();

    @Override
    void close();
}
