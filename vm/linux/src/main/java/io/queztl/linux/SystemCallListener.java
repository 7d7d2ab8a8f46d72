package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Receives the system calls that a filter of other processes holds back, and replies to them
 * (seccomp_unotify(2)). Their threads stay blocked in the kernel until then, unless a signal
 * arrives. One thread uses a listener; another may {@link #revoke} it.
 */
public final class SystemCallListener implements AutoCloseable {
    private static final long RECEIVE = 0xc050_2100L, SEND = 0xc018_2101L, SET_FLAGS = 0x4008_2104L;
    private static final int WAKE_ON_SAME_CPU = 1;
    private static final int ENOENT = 2;

    // struct seccomp_notif, and struct seccomp_notif_resp behind it.
    private static final int ID = 0, THREAD = 8, ARGUMENTS = 32, CALL_BYTES = 80;
    private static final int REPLY = 128, REPLY_VALUE = REPLY + 8, REPLY_BYTES = 24;

    private static final LibcFunction IOCTL = LibcFunction.systemCall("ioctl", 16, 29);
    private static final LibcFunction DUP3 = LibcFunction.ofInt("dup3");
    private static final int O_CLOEXEC = 0x8_0000;

    private final int descriptor;

    /** Until C2 has compiled it, a segment takes several times as long. */
    private final ByteBuffer buffer =
            ByteBuffer.allocateDirect(REPLY + REPLY_BYTES).order(ByteOrder.nativeOrder());

    private final long address = MemorySegment.ofBuffer(buffer).address();
    private final MemorySegment errno = Libc.capture(Arena.ofAuto());

    /** Takes over the descriptor that {@code SECCOMP_FILTER_FLAG_NEW_LISTENER} has returned. */
    public SystemCallListener(int descriptor) {
        this.descriptor = descriptor;
        wakeOnSameCpu(true);
    }

    /**
     * Sets where a call or reply wakes the other thread. The same CPU halves a round trip; kernels
     * before 6.6 choose by themselves.
     */
    public void wakeOnSameCpu(boolean same) {
        long _ = ioctl(SET_FLAGS, same ? WAKE_ON_SAME_CPU : 0);
    }

    /**
     * Waits for a call.
     *
     * @return false if the wait was interrupted, or the call withdrawn
     * @throws LinuxException if the listener has been revoked
     */
    public boolean receive() {
        for (int at = 0; at < CALL_BYTES; at += Long.BYTES) {
            buffer.putLong(at, 0);
        }
        return succeeded(ioctl(RECEIVE, address));
    }

    /** The ID of the call that was received last. */
    public long id() {
        return buffer.getLong(ID);
    }

    /** The ID of its thread. */
    public int thread() {
        return buffer.getInt(THREAD);
    }

    /** One of its arguments; the first has the index 0. */
    public long argument(int index) {
        return buffer.getLong(ARGUMENTS + Long.BYTES * index);
    }

    /**
     * Lets a call return a value.
     *
     * @return false if a signal has ended the call before
     * @throws LinuxException if the listener has been revoked
     */
    public boolean reply(long id, long value) {
        buffer.putLong(REPLY, id);
        buffer.putLong(REPLY_VALUE, value);
        long result;
        do {
            result = ioctl(SEND, address + REPLY);
        } while (result == -LinuxException.EINTR);
        return succeeded(result);
    }

    private long ioctl(long request, long argument) {
        return IOCTL.once(errno, descriptor, request, argument, 0, 0, 0);
    }

    private static boolean succeeded(long result) {
        if (result == -ENOENT || result == -LinuxException.EINTR) {
            return false;
        }
        return LibcFunction.checked("seccomp listener", result) == 0;
    }

    /**
     * Makes all further use fail, and the held-back calls too. A thread that waits in {@link
     * #receive} also needs a {@link ThreadSignal}.
     *
     * @param placeholder any file; it keeps the descriptor's number taken until {@link #close}
     */
    public void revoke(Memfd placeholder) {
        DUP3.result(placeholder.descriptor(), descriptor, O_CLOEXEC);
    }

    @Override
    public void close() {
        LibcFunction.close(descriptor);
    }
}
