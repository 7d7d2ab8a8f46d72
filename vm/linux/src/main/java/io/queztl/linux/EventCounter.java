package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.function.IntConsumer;

/**
 * A counter that the kernel can add to ({@code eventfd(2)}). One thread waits for it and closes it;
 * any may add.
 */
public final class EventCounter implements AutoCloseable {
    private static final int O_CLOEXEC = 0x80000, O_NONBLOCK = 0x800;

    private static final LibcFunction EVENTFD = LibcFunction.ofInt("eventfd");
    private static final LibcFunction READ = LibcFunction.ofLong("read");
    private static final LibcFunction WRITE = LibcFunction.ofLong("write");

    private final int descriptor;
    private final MemorySegment taken = Arena.ofAuto().allocate(JAVA_LONG);
    private final MemorySegment added = Arena.ofAuto().allocate(JAVA_LONG); // guarded by this
    private boolean closed; // guarded by this

    /**
     * Makes one at 0.
     *
     * @throws LinuxException when the kernel refuses
     */
    public EventCounter() {
        this(true);
    }

    /** One that does not block is read with {@link #clear}. */
    EventCounter(boolean blocks) {
        descriptor = (int) EVENTFD.call(0, O_CLOEXEC | (blocks ? 0 : O_NONBLOCK));
    }

    /** Sets it to 0; returns false if it was 0. */
    boolean clear() {
        return READ.result(descriptor, taken.address(), Long.BYTES) > 0;
    }

    /** Adds to it, unless it is closed. */
    public synchronized void add(long amount) {
        if (!closed) {
            added.set(JAVA_LONG, 0, amount);
            WRITE.call(descriptor, added.address(), Long.BYTES);
        }
    }

    /** Waits until it is not 0; returns what it is, and leaves it at 0. */
    public long take() {
        READ.call(descriptor, taken.address(), Long.BYTES);
        return taken.get(JAVA_LONG, 0);
    }

    /** Makes a request that needs its descriptor, unless it is closed. */
    public synchronized void withDescriptor(IntConsumer request) {
        if (!closed) {
            request.accept(descriptor);
        }
    }

    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            LibcFunction.close(descriptor);
        }
    }
}
