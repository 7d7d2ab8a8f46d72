package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.FunctionDescriptor;
import java.lang.invoke.MethodHandles;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;

/** Passes the progress of one long call of librbd to a listener: a {@code librbd_progress_fn_t}. */
final class RbdProgress implements AutoCloseable {
    static final long CALLBACK =
            CephFunction.callback(
                    MethodHandles.lookup(),
                    "report",
                    FunctionDescriptor.of(JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_LONG));

    private static final AtomicLong KEYS = new AtomicLong();
    private static final Map<Long, IntConsumer> LISTENERS = new ConcurrentHashMap<>();

    /** The argument of the callback. */
    final long key = KEYS.incrementAndGet();

    RbdProgress(IntConsumer percent) {
        LISTENERS.put(key, percent);
    }

    private static int report(long done, long total, long key) {
        IntConsumer listener = LISTENERS.get(key);
        try {
            if (listener != null) {
                listener.accept(total <= 0 ? 100 : (int) (100.0 * done / total));
            }
        } catch (RuntimeException e) {
            // An exception that reaches librbd ends the JVM, and progress is only informative.
        }
        return 0;
    }

    @Override
    public void close() {
        LISTENERS.remove(key);
    }
}
