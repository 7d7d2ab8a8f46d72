package io.queztl.emulator.nativemode;

import io.queztl.linux.ChildProcesses;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Memfd;
import io.queztl.linux.Mmap;
import io.queztl.linux.SystemCallListener;
import io.queztl.linux.ThreadSignal;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The sandboxed processes of one vCPU. The vCPU's thread uses it, and lets one of their threads run
 * at a time; the kernel attests that the others are blocked in a report. The exception is one
 * executor during {@link Polling}.
 *
 * <p>All processes are children of the thread {@code queztl-native}, and are killed when it ends.
 * If one of them ends, or the {@link Watchdog} gives up a wait, all are killed, and every further
 * call here fails. Only a stretch in another process may still finish.
 */
final class Sandbox implements AutoCloseable {
    /** The most processes besides the zygote. */
    static final int PROCESSES = 12;

    /** How long the zygote may take to start, and killed processes to end. */
    private static final Duration PROCESS_TIME = Duration.ofSeconds(10);

    /** A thread of a sandboxed process, and its last report. */
    static final class Task {
        final int thread;
        final long[] report = new long[4];

        /** The process of an executor. */
        int process;

        private long id;
        private boolean waits;

        Task(int thread) {
            this.thread = thread;
        }

        /** Stops an executor's guest code; any thread may call. */
        void kick() {
            ChildProcesses.signal(process, thread, Stub.KICK);
        }
    }

    final Stub stub = new Stub();
    private final Arena arena = Arena.ofShared();
    private final Memfd file = Memfd.create("queztl-native", StubLayout.slotOffset(PROCESSES));
    private final MemorySegment control;
    private final ThreadSignal user = ThreadSignal.ofCurrentThread();
    private final Thread parent;
    private final Zygote zygote;
    private final SystemCallListener listener;
    private final Watchdog watchdog;
    private final List<Task> tasks = new ArrayList<>();

    /** The processes that have not been reaped. */
    private final Set<Integer> processes = new HashSet<>(); // guarded by itself

    private int forked;
    private volatile boolean ended;
    private boolean aborted; // guarded by processes

    /**
     * Starts the zygote, for the calling thread.
     *
     * @param ram the descriptor of guest RAM
     * @throws SandboxException if the host forbids it, or lacks the resources
     */
    Sandbox(int ram) {
        this(ram, Watchdog.Limits.DEFAULT);
    }

    Sandbox(int ram, Watchdog.Limits limits) {
        CompletableFuture<Zygote> started = new CompletableFuture<>();
        watchdog = new Watchdog(limits, () -> abort(started.join()));
        try {
            long bytes = StubLayout.slotOffset(PROCESSES);
            control = Mmap.shared(file, bytes, bytes, arena);
            control.copyFrom(MemorySegment.ofArray(stub.page()));
            startThread("queztl-native-watchdog", watchdog);
            parent = startThread("queztl-native", () -> watch(ram, started));
        } catch (LinuxException | OutOfMemoryError e) {
            release();
            throw new SandboxException(String.valueOf(e.getMessage()), e);
        }
        zygote = await(started);
        listener = zygote.listener();
    }

    private static Thread startThread(String name, Runnable body) {
        return Thread.ofPlatform().daemon().name(name).start(body);
    }

    /** If this fails, the parent thread releases what it may still be using. */
    private static Zygote await(CompletableFuture<Zygote> started) {
        boolean interrupted = Thread.interrupted();
        try {
            return started.get(PROCESS_TIME.toSeconds(), TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException | InterruptedException e) {
            interrupted |= e instanceof InterruptedException;
            started.completeExceptionally(new TimeoutException("a process does not start in time"));
            if (started.state() == Future.State.SUCCESS) {
                return started.resultNow();
            }
            Throwable cause = started.exceptionNow();
            throw new SandboxException(String.valueOf(cause.getMessage()), cause);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void watch(int ram, CompletableFuture<Zygote> started) {
        Zygote first;
        try {
            first = Zygote.start(ram, file);
            add(first.process());
        } catch (RuntimeException | Error e) {
            release();
            started.completeExceptionally(e);
            return;
        }
        if (!started.complete(first)) {
            abort(first);
            first.listener().close();
            release();
        }
        for (ChildProcesses.Change change; (change = ChildProcesses.await()) != null; ) {
            if (change.stopped()) {
                // The vCPU would wait for it in vain.
                ChildProcesses.signal(change.process(), ChildProcesses.SIGCONT);
                continue;
            }
            synchronized (processes) {
                processes.remove(change.process());
            }
            // Either start() sees the flag, or this sees the stretch.
            ended = true;
            Task running = watchdog.guest();
            if (running == null || running.process == change.process()) {
                abort(first);
            }
        }
    }

    /**
     * Kills all processes, and ends the vCPU's wait even if they do not die; any thread may call.
     */
    private void abort(Zygote first) {
        ended = true;
        synchronized (processes) {
            processes.forEach(process -> ChildProcesses.signal(process, ChildProcesses.SIGKILL));
            if (!aborted) {
                aborted = true;
                // A process that is not known yet exits when its report fails.
                first.listener().revoke(file);
                user.send();
            }
        }
    }

    private void add(int process) {
        synchronized (processes) {
            processes.add(process);
        }
    }

    /** Returns the CPU time of the living processes in nanoseconds; any thread may call. */
    long cpuNanos() {
        synchronized (processes) {
            return processes.stream().mapToLong(ChildProcesses::cpuNanos).sum();
        }
    }

    /** Starts a process without any page of the guest. */
    SandboxProcess fork() {
        long offset = StubLayout.slotOffset(forked++);
        int process = cloned(request(task(zygote.process()), offset));
        add(process);
        Task mapper = task(process);
        await(mapper);
        Task executor = task(cloned(mapper.report[1]));
        executor.process = process;
        await(executor);
        return new SandboxProcess(
                this,
                mapper,
                executor,
                control.asSlice(offset, StubLayout.slotOffset(forked) - offset),
                offset);
    }

    private static int cloned(long result) {
        if (result < 0) {
            LinuxException cause = new LinuxException("clone", (int) -result);
            throw new SandboxException("cannot start a process: " + cause.getMessage(), cause);
        }
        return (int) result;
    }

    /**
     * Lets the zygote or a mapper do one round of its loop.
     *
     * @param value positive, and not that of the previous round
     * @return the round's result
     */
    long request(Task task, long value) {
        await(task);
        do {
            boolean _ = reply(task, value);
            await(task);
        } while (task.report[0] != value);
        return task.report[1];
    }

    /**
     * Lets an executor run guest code, unless a signal has withdrawn its report. That may have been
     * the kick for this stretch, so its next report gets no reply: the stretch ends empty.
     */
    void start(Task executor) {
        watchdog.guest(executor);
        if (!reply(executor, 0)) {
            watchdog.guest(null);
            await(executor);
        }
    }

    /** Starts an executor on another CPU. If it has withdrawn its report, it makes another. */
    void startBeside(Task executor) {
        watchdog.guest(executor);
        listener.wakeOnSameCpu(false);
        boolean _ = reply(executor, 0);
        listener.wakeOnSameCpu(true);
    }

    /** Whether an executor that has polled can be started without a reply. */
    boolean mayStillPoll(Task executor) {
        return !ended && !executor.waits;
    }

    /** Waits for the end of what {@link #start} has started. */
    void finish(Task executor) {
        await(executor);
        watchdog.guest(null);
    }

    /** Replies to a thread's report; false if a signal has withdrawn that. */
    private boolean reply(Task task, long value) {
        if (ended) {
            throw lost(null);
        }
        task.waits = false;
        try {
            return listener.reply(task.id, value);
        } catch (LinuxException e) {
            throw lost(e);
        }
    }

    /** Waits until a thread has reported, or the sandbox is aborted. */
    private void await(Task task) {
        watchdog.toggle();
        try {
            while (!task.waits) {
                if (listener.receive()) {
                    int thread = listener.thread();
                    take(thread == task.thread ? task : task(thread));
                }
            }
        } catch (LinuxException e) {
            throw lost(e);
        } finally {
            watchdog.toggle();
        }
    }

    private void take(Task task) {
        task.id = listener.id();
        task.waits = true;
        for (int n = 0; n < task.report.length; n++) {
            task.report[n] = listener.argument(n);
        }
    }

    private static SandboxException lost(@Nullable LinuxException cause) {
        return new SandboxException("a sandboxed process has ended or does not respond", cause);
    }

    private Task task(int thread) {
        for (Task task : tasks) {
            if (task.thread == thread) {
                return task;
            }
        }
        tasks.add(new Task(thread));
        return tasks.getLast();
    }

    /**
     * Kills the processes, and waits for their end. One that is stuck in the host's kernel is left
     * behind; it runs no further instruction.
     */
    void kill() {
        abort(zygote);
        boolean interrupted = Thread.interrupted();
        try {
            boolean _ = parent.join(PROCESS_TIME);
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        kill();
        listener.close();
        release();
    }

    private void release() {
        watchdog.close();
        arena.close();
        file.close();
    }
}
