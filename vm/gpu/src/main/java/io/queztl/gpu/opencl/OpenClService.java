package io.queztl.gpu.opencl;

import io.queztl.gpu.clang.OpenClCompiler;
import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.device.Limits;
import io.queztl.machine.compute.ComputeService;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The OpenCL device of one VM.
 *
 * <p>Threads: devices deliver requests and fetch replies; each request that takes time gets a
 * worker. This object's lock guards all sessions, and is never held during a kernel, a build or a
 * listener. A kernel runs in slices of whole work-groups. Between two slices it is nothing but its
 * request and the number of its next work-group, which is what a snapshot holds.
 */
public final class OpenClService implements ComputeService {
    /** The most sessions at a time. */
    static final int MAX_SESSIONS = 256;

    /** For messages, programs and the descriptions of buffers. */
    private static final long HEAP_BYTES = 192 << 20;

    private static final long SLICE_MILLIS = 50;
    private static final long CLOSE_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final Executor AFTER_SLICE =
            CompletableFuture.delayedExecutor(SLICE_MILLIS, TimeUnit.MILLISECONDS, Runnable::run);

    private final Device device;
    private final Lenders lenders;
    private final @Nullable OpenClCompiler clang;
    private final Requests requests;
    private final Budget memory;
    private final Budget heap = new Budget(HEAP_BYTES, Status.OUT_OF_HOST_MEMORY);
    private final int timePercent;
    private final ExecutorService workers =
            Executors.newCachedThreadPool(
                    Thread.ofPlatform().daemon().name("queztl-opencl").factory());

    // guarded by this
    private final SortedMap<Integer, Session> sessions = new TreeMap<>();
    private final Set<Object> holders = new HashSet<>();

    /** The sessions whose requests have a worker, also those that have ended. */
    private final Set<Session> working = new HashSet<>();

    private int lastSession;
    private boolean closed;
    private long busyNanos;
    private long kernels;

    /** When the limit on time lets the next slice begin, by {@link System#nanoTime}. */
    private long nextSlice = System.nanoTime();

    /**
     * What a guest may use.
     *
     * @param memoryBytes device memory, from 1 MiB to 2 GiB
     * @param timePercent the share of time in which kernels run
     */
    public record Allowance(long memoryBytes, int timePercent) {}

    private OpenClService(
            Device device, @Nullable OpenClCompiler clang, Lenders lenders, Allowance allowance) {
        this.device = device;
        this.lenders = lenders;
        this.clang = clang;
        requests = new Requests(clang);
        memory = new Budget(allowance.memoryBytes, Status.ALLOCATION_FAILURE);
        timePercent = allowance.timePercent;
    }

    /**
     * Serves the simulator.
     *
     * @param clang is closed with the service
     * @param threads how many of the host's threads run a kernel
     */
    public static OpenClService ofSimulator(
            OpenClCompiler clang, Allowance allowance, int threads, Lenders lenders) {
        return new OpenClService(
                new SimulatedDevice(allowance.memoryBytes, threads), clang, lenders, allowance);
    }

    /**
     * Serves the first GPU of the host's OpenCL drivers.
     *
     * @param clang is closed with the service, or if there is none
     * @param allowCpu whether a CPU device will do, whose kernels can reach all of this process;
     *     for tests only
     * @throws IOException if the host has no such device
     */
    public static OpenClService ofHost(OpenClCompiler clang, Allowance allowance, boolean allowCpu)
            throws IOException {
        try {
            return new OpenClService(
                    HostDevice.open(allowance.memoryBytes, allowCpu),
                    clang,
                    Lenders.NONE,
                    allowance);
        } catch (IOException e) {
            clang.close();
            throw e;
        }
    }

    /** Serves the simulator, without a compiler, to another node's service. */
    public static OpenClService toLend(long memoryBytes, int threads) {
        return new OpenClService(
                new SimulatedDevice(memoryBytes, threads),
                null,
                Lenders.NONE,
                new Allowance(memoryBytes, 100));
    }

    // ---- for devices

    @Override
    public synchronized int open() {
        // A session that has ended counts until its build has.
        long ending = working.stream().filter(session -> session.ended).count();
        if (closed || sessions.size() + ending >= MAX_SESSIONS) {
            return 0;
        }
        do {
            lastSession = lastSession == Integer.MAX_VALUE ? 1 : lastSession + 1;
        } while (sessions.containsKey(lastSession));
        return add(lastSession).number;
    }

    private Session add(int number) {
        Refusal.require(number > 0 && !sessions.containsKey(number), Status.INVALID_VALUE);
        Session session = new Session(number, new Resources(device, lenders, memory, heap), heap);
        sessions.put(number, session);
        lastSession = number;
        return session;
    }

    @Override
    public synchronized void listen(int number, Runnable ready) {
        Session session = sessions.get(number);
        if (session != null) {
            session.listener = ready;
        }
    }

    @Override
    public long send(int number, MemorySegment bytes) {
        long taken = 0;
        Runnable listener;
        synchronized (this) {
            Session session = sessions.get(number);
            if (session == null) {
                return ENDED;
            }
            try {
                for (long count; (count = session.take(bytes.asSlice(taken))) > 0; ) {
                    taken += count;
                    if (session.phase == Session.Phase.WORKING) {
                        begin(session);
                    }
                }
                if (taken == 0 || session.phase != Session.Phase.REPLY) {
                    return taken;
                }
            } catch (Refusal e) {
                end(number);
                taken = ENDED;
            }
            listener = session.listener;
        }
        listener.run();
        return taken;
    }

    @Override
    public synchronized long receive(int number, MemorySegment room) {
        Session session = sessions.get(number);
        try {
            return session == null ? ENDED : session.give(room);
        } catch (Refusal e) {
            end(number);
            return ENDED;
        }
    }

    @Override
    public synchronized void end(int number) {
        Session session = sessions.remove(number);
        if (session == null) {
            return;
        }
        session.ended = true;
        if (session.launch != null) {
            session.launch.stop();
        }
        if (!session.onDevice) {
            session.resources.freeAll();
        }
        if (!working.contains(session)) {
            session.resize(0);
        }
        notifyAll();
    }

    // ---- serving

    private void begin(Session session) {
        try {
            Operation operation = Operation.of(session.message.getInt(0));
            Refusal.require(
                    session.left == 0 || operation == Operation.WRITE, Status.INVALID_VALUE);
            if (operation.place == Operation.Place.CALLER) {
                session.reply(requests.serve(operation, new Fields(session.message), session));
            } else {
                workers.execute(() -> work(session, operation));
                working.add(session);
            }
        } catch (Refusal e) {
            session.reply(Message.of(e));
        }
    }

    private void work(Session session, Operation operation) {
        Message reply = null;
        while (reply == null
                && (operation.place == Operation.Place.COMPILER || enter(session, operation))) {
            try {
                reply =
                        operation == Operation.RUN
                                ? slice(session)
                                : requests.serve(operation, new Fields(session.message), session);
            } catch (Refusal e) {
                reply = Message.of(e);
            } catch (GpuException e) {
                reply =
                        Message.of(
                                new Refusal(
                                        Status.OUT_OF_RESOURCES, String.valueOf(e.getMessage())));
            } catch (RuntimeException | StackOverflowError | OutOfMemoryError e) {
                reply =
                        Message.of(
                                new Refusal(Status.OUT_OF_RESOURCES, "the GPU has failed: " + e));
            }
            if (reply == null) {
                leave(session);
            }
        }
        Runnable listener;
        synchronized (this) {
            // Under one lock, so that no snapshot has a request that was carried out.
            leave(session);
            working.remove(session);
            if (reply == null || session.ended) {
                session.resize(0);
                return;
            }
            session.reply(reply);
            listener = session.listener;
        }
        listener.run();
    }

    /** Waits until the session may use the device; false if it has ended. */
    private synchronized boolean enter(Session session, Operation operation) {
        try {
            while (!session.ended) {
                long early = operation == Operation.RUN ? nextSlice - System.nanoTime() : 0;
                if (early > 0) {
                    TimeUnit.NANOSECONDS.timedWait(this, early);
                } else if (holders.isEmpty()) {
                    session.onDevice = true;
                    return true;
                } else {
                    wait();
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    private synchronized void leave(Session session) {
        if (session.onDevice && session.ended) {
            session.resources.freeAll();
        }
        session.onDevice = false;
        session.launch = null;
        notifyAll();
    }

    /** Runs a kernel until it is complete or suspended; returns null in the second case. */
    private @Nullable Message slice(Session session) {
        Device.Execution launch = Requests.launch(new Fields(session.message), session.resources);
        synchronized (this) {
            if (session.ended || !holders.isEmpty()) {
                return null;
            }
            session.launch = launch;
        }
        if (timePercent < 100) {
            AFTER_SLICE.execute(launch::suspend);
        }
        long start = System.nanoTime();
        long next = launch.run(Math.min(session.group, launch.groups()));
        long end = System.nanoTime();
        byte[] more = launch.takeOutput();
        synchronized (this) {
            busyNanos += end - start;
            nextSlice =
                    (nextSlice - end > 0 ? nextSlice : end)
                            + (end - start) * (100 - timePercent) / timePercent;
            int before = session.printed.length;
            session.printed =
                    Arrays.copyOf(
                            session.printed, Math.min(before + more.length, Limits.PRINTF_BYTES));
            System.arraycopy(more, 0, session.printed, before, session.printed.length - before);
            session.nanos += end - start;
            session.group = next;
            if (next < launch.groups()) {
                return null;
            }
            kernels++;
            return Message.success().int64(session.nanos).block(session.printed);
        }
    }

    // ---- for the machine

    @Override
    public synchronized void endAll() {
        List.copyOf(sessions.keySet()).forEach(this::end);
    }

    @Override
    public synchronized void hold(Object holder) {
        holders.add(holder);
        for (Session session : working) {
            if (session.launch != null) {
                session.launch.suspend();
            }
        }
    }

    @Override
    public synchronized boolean awaitRest(long nanos) throws InterruptedException {
        long start = System.nanoTime();
        while (working.stream().anyMatch(session -> session.onDevice)) {
            long left = nanos - (System.nanoTime() - start);
            if (left <= 0) {
                return false;
            }
            TimeUnit.NANOSECONDS.timedWait(this, left);
        }
        return true;
    }

    @Override
    public synchronized void release(Object holder) {
        holders.remove(holder);
        notifyAll();
    }

    @Override
    public synchronized void save(OutputStream out) throws IOException {
        SavedSessions.write(sessions.values(), device.format(), out);
    }

    @Override
    public synchronized void load(InputStream in) throws IOException {
        endAll();
        try {
            SavedSessions.read(in, device.format(), this::add);
        } catch (IOException e) {
            endAll();
            throw e;
        }
        for (Session session : sessions.values()) {
            if (session.phase == Session.Phase.WORKING) {
                begin(session);
            }
        }
    }

    @Override
    public synchronized Usage usage() {
        return new Usage(memory.used(), memory.limit(), busyNanos, kernels);
    }

    @Override
    public void close() {
        synchronized (this) {
            if (closed) {
                return;
            }
            closed = true;
            endAll();
        }
        workers.shutdown();
        if (clang != null) {
            clang.close();
        }
        try {
            // The memory of a kernel that does not stop stays mapped.
            if (awaitRest(CLOSE_NANOS)) {
                device.close();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
