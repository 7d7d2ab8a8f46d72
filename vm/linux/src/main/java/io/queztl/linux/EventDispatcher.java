package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** A thread that runs an action whenever one of many counters is added to ({@code epoll(7)}). */
public final class EventDispatcher implements AutoCloseable {
    private static final int O_CLOEXEC = 0x80000;
    private static final int EPOLL_CTL_ADD = 1, EPOLL_CTL_MOD = 3, EPOLLIN = 1;
    private static final int BATCH = 32;

    /** Where {@code struct epoll_event} has its data: it is packed on x86-64 only. */
    private static final int DATA = System.getProperty("os.arch", "").equals("amd64") ? 4 : 8;

    private static final int EVENT_BYTES = DATA + Long.BYTES;

    private static final LibcFunction CREATE = LibcFunction.ofInt("epoll_create1");
    private static final LibcFunction CONTROL = LibcFunction.ofInt("epoll_ctl");
    private static final LibcFunction WAIT = LibcFunction.ofInt("epoll_wait");

    private record Source(EventCounter counter, Runnable action) {}

    private final int descriptor;

    /** By the counter's descriptor. */
    private final Map<Integer, Source> sources = new ConcurrentHashMap<>();

    private final EventCounter wakeUp;
    private final Thread thread;
    private volatile boolean closed;

    /**
     * Starts the thread.
     *
     * @throws LinuxException when the kernel refuses
     */
    public EventDispatcher(String threadName) {
        descriptor = (int) CREATE.call(O_CLOEXEC);
        try {
            wakeUp = add(() -> {});
        } catch (LinuxException e) {
            LibcFunction.close(descriptor);
            throw e;
        }
        thread = Thread.ofPlatform().daemon().name(threadName).start(this::dispatch);
    }

    /**
     * Creates a counter, which is closed with this.
     *
     * @param action runs once for one or more additions
     * @throws LinuxException when the kernel refuses
     */
    public EventCounter add(Runnable action) {
        EventCounter counter = new EventCounter(false);
        counter.withDescriptor(number -> watch(number, new Source(counter, action)));
        return counter;
    }

    /**
     * Stops watching one of its counters, so that the kernel can consume it, or watches it again.
     */
    public void mute(EventCounter counter, boolean muted) {
        counter.withDescriptor(number -> control(EPOLL_CTL_MOD, number, muted ? 0 : EPOLLIN));
    }

    private void control(int operation, int number, int events) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment event = local.allocate(EVENT_BYTES, 8);
            event.set(JAVA_INT, 0, events);
            event.set(JAVA_INT, DATA, number);
            CONTROL.call(descriptor, operation, number, event.address());
        }
    }

    private void watch(int number, Source source) {
        sources.put(number, source);
        try {
            control(EPOLL_CTL_ADD, number, EPOLLIN);
        } catch (LinuxException e) {
            sources.remove(number);
            source.counter.close();
            throw e;
        }
    }

    private void dispatch() {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment events = local.allocate((long) BATCH * EVENT_BYTES, 8);
            while (!closed) {
                long count = WAIT.call(descriptor, events.address(), BATCH, -1);
                for (long n = 0; n < count; n++) {
                    Source source = sources.get(events.get(JAVA_INT, n * EVENT_BYTES + DATA));
                    if (source != null && source.counter.clear()) {
                        source.action.run();
                    }
                }
            }
        }
    }

    /** Waits for a running action, so the caller must hold no lock that an action needs. */
    @Override
    public void close() {
        if (closed) {
            return;
        }
        closed = true;
        wakeUp.add(1);
        boolean interrupted = false;
        while (thread.isAlive()) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        sources.values().forEach(source -> source.counter.close());
        LibcFunction.close(descriptor);
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
