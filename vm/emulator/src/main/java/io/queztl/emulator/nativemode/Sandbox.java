package io.queztl.emulator.nativemode;

import io.queztl.linux.ChildProcesses;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Memfd;
import io.queztl.linux.Mmap;
import io.queztl.linux.SystemCallListener;
import io.queztl.linux.ThreadSignal;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * The sandboxed processes of one vCPU. The vCPU's thread uses it, and lets one of their threads run
 * at a time; the kernel attests that the others are blocked in a report.
 *
 * <p>All processes are children of the thread {@code queztl-native}, and are killed when it ends.
 * If one of them ends, that thread kills the others, and every further call here fails.
 */
final class Sandbox implements AutoCloseable {
    /** The most processes besides the zygote. */
    static final int PROCESSES = 12;

    /** A thread of a sandboxed process, and its last report. */
    static final class Task {
        final int thread;
        final long[] report = new long[4];
        private long id;
        private boolean waits;

        private Task(int thread) {
            this.thread = thread;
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
    private final List<Task> tasks = new ArrayList<>();

    /** The processes that have not been reaped. */
    private final Set<Integer> processes = new HashSet<>(); // guarded by itself

    private int forked;
    private volatile boolean ended;

    /**
     * Starts the zygote, for the calling thread.
     *
     * @param ram the descriptor of guest RAM
     * @throws SandboxException if the host forbids it
     */
    Sandbox(int ram) {
        CompletableFuture<Zygote> started = new CompletableFuture<>();
        try {
            long bytes = StubLayout.slotOffset(PROCESSES);
            control = Mmap.shared(file, bytes, bytes, arena);
            control.copyFrom(MemorySegment.ofArray(stub.page()));
            parent =
                    Thread.ofPlatform()
                            .daemon()
                            .name("queztl-native")
                            .start(() -> watch(ram, started));
            zygote = started.join();
        } catch (CompletionException | LinuxException e) {
            arena.close();
            file.close();
            Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
            throw new SandboxException(String.valueOf(cause.getMessage()), cause);
        }
        listener = zygote.listener();
    }

    private void watch(int ram, CompletableFuture<Zygote> started) {
        Zygote first;
        try {
            first = Zygote.start(ram, file);
            add(first.process());
        } catch (RuntimeException | Error e) {
            started.completeExceptionally(e);
            return;
        }
        started.complete(first);
        for (ChildProcesses.Change change; (change = ChildProcesses.await()) != null; ) {
            if (change.stopped()) {
                // The vCPU would wait for it for ever.
                ChildProcesses.signal(change.process(), ChildProcesses.SIGCONT);
                continue;
            }
            synchronized (processes) {
                processes.remove(change.process());
            }
            if (!ended) {
                ended = true;
                kill();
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

    /** Kills all processes; any thread may call. */
    void kill() {
        synchronized (processes) {
            processes.forEach(process -> ChildProcesses.signal(process, ChildProcesses.SIGKILL));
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
        int process = (int) request(task(zygote.process()), offset);
        if (process < 0) {
            throw new SandboxException(
                    "cannot start a process", new LinuxException("clone", -process));
        }
        add(process);
        Task mapper = task(process);
        await(mapper);
        Task executor = task((int) mapper.report[1]);
        await(executor);
        return new SandboxProcess(
                this,
                mapper,
                executor,
                control.asSlice(offset, StubLayout.slotOffset(forked) - offset),
                offset);
    }

    /**
     * Lets the zygote or a mapper do one round of its loop.
     *
     * @param value positive, and not that of the previous round
     * @return the round's result
     */
    long request(Task task, long value) {
        do {
            resume(task, value);
            await(task);
        } while (task.report[0] != value);
        return task.report[1];
    }

    /** Replies to a thread's report. */
    void resume(Task task, long value) {
        try {
            do {
                await(task);
                task.waits = false;
            } while (!listener.reply(task.id, value));
        } catch (LinuxException e) {
            throw lost(e);
        }
    }

    /** Waits until a thread has reported. */
    void await(Task task) {
        try {
            while (!task.waits) {
                if (listener.receive()) {
                    int thread = listener.thread();
                    take(thread == task.thread ? task : task(thread));
                } else if (ended) {
                    throw lost(null);
                }
            }
        } catch (LinuxException e) {
            throw lost(e);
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
        return new SandboxException("a sandboxed process has ended", cause);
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

    /** Returns when no process is left that could touch guest RAM. */
    @Override
    public void close() {
        kill();
        boolean interrupted = false;
        while (parent.isAlive()) {
            try {
                parent.join();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        listener.close();
        arena.close();
        file.close();
    }
}
