package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.FunctionDescriptor;
import java.lang.invoke.MethodHandles;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;

/** Passes the extents of one call of {@code rbd_diff_iterate2} to a listener. */
final class RbdExtents implements AutoCloseable {
    static final long CALLBACK =
            CephFunction.callback(
                    MethodHandles.lookup(),
                    "report",
                    FunctionDescriptor.of(JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT, JAVA_LONG));

    private static final AtomicLong KEYS = new AtomicLong();
    private static final Map<Long, BiConsumer<Long, Long>> LISTENERS = new ConcurrentHashMap<>();

    /** The argument of the callback. */
    final long key = KEYS.incrementAndGet();

    RbdExtents(BiConsumer<Long, Long> listener) {
        LISTENERS.put(key, listener);
    }

    private static int report(long offset, long length, int exists, long key) {
        try {
            BiConsumer<Long, Long> listener = Objects.requireNonNull(LISTENERS.get(key));
            synchronized (listener) {
                if (exists != 0) {
                    listener.accept(offset, length);
                }
            }
            return 0;
        } catch (RuntimeException e) {
            return -CephFunction.ERANGE; // an exception that reaches librbd ends the JVM
        }
    }

    @Override
    public void close() {
        LISTENERS.remove(key);
    }
}
