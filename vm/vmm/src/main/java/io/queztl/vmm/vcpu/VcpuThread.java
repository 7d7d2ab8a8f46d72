package io.queztl.vmm.vcpu;

import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VcpuExit;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One vCPU and the platform thread that runs it.
 *
 * <pre>
 *              resume                    finish
 *   PAUSED ───────────▶ RUNNING ───────────────▶ FINISHED
 *      ▲                  │  │                       ▲
 *      └──────────────────┘  └─ halted: parked       │
 *       pause, triple fault,    until a signal       │
 *       failure, debug stop                          │
 *      └─────────────────── finish ──────────────────┘
 * </pre>
 *
 * <p>It starts PAUSED. Only the thread itself changes the state and touches the {@link Vcpu}, apart
 * from the methods that any thread may call. Other threads put commands into a queue, and then kick
 * the vCPU and unpark the thread; the accelerator does likewise for events that end a halt. There
 * is no lock; a signal that arrives between the check and the park is preserved by the thread's
 * permit.
 */
public final class VcpuThread {
    /** What the vCPU is doing. */
    public enum State {
        /** Waits for commands. */
        PAUSED,
        /** Runs guest code, or is halted until something comes. */
        RUNNING,
        /** Ended for good. */
        FINISHED
    }

    /** A device that is quick answers before a thread would sleep and wake again. */
    private static final long HALT_POLL_NANOS = 30_000;

    private static final long COUNT_MILLIS = 200;

    private sealed interface Command {
        record Pause(CompletableFuture<State> done) implements Command {}

        record Resume() implements Command {}

        record Finish() implements Command {}

        record Call(Runnable action) implements Command {}
    }

    private final Vcpu vcpu;
    private final VcpuListener listener;
    private final Thread thread;
    private final ConcurrentLinkedQueue<Command> commands = new ConcurrentLinkedQueue<>();
    private volatile State state = State.PAUSED;
    private volatile boolean started;
    private volatile boolean parked;
    private volatile boolean plugged = true;
    private @Nullable Consumer<Vcpu> tracer;

    /**
     * Creates the thread; {@link #start} starts it.
     *
     * @param vcpu the vCPU, which no other thread runs
     * @param listener is notified of events that the vCPU cannot handle
     */
    public VcpuThread(Vcpu vcpu, VcpuListener listener) {
        this.vcpu = vcpu;
        this.listener = listener;
        this.thread =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-vcpu-" + vcpu.index())
                        .unstarted(this::loop);
    }

    /** Calls {@code tracer} after each instruction, on the vCPU's thread; before {@link #start}. */
    public void trace(Consumer<Vcpu> tracer) {
        this.tracer = tracer;
        vcpu.singleStep(true);
    }

    /** Starts the thread, in state PAUSED. */
    public void start() {
        started = true;
        thread.start();
    }

    /** The state now; it may have changed when the caller looks. */
    public State state() {
        return state;
    }

    /** 0 for the bootstrap processor. */
    public int index() {
        return vcpu.index();
    }

    /** Where the thread is at this moment. */
    public StackTraceElement[] stack() {
        return thread.getStackTrace();
    }

    /** Sets whether the machine has this vCPU. If not, it runs no guest code in any state. */
    public void plugged(boolean present) {
        if (plugged != present) {
            plugged = present;
            send(new Command.Call(() -> {}));
        }
    }

    /** Whether the machine has this vCPU. */
    public boolean isPlugged() {
        return plugged;
    }

    /** Lets the vCPU run; returns at once. */
    public void resume() {
        send(new Command.Resume());
    }

    /**
     * Stops the vCPU between two instructions; the future has the state it is in then. Before
     * {@link #start} that is PAUSED, and a {@link #resume} from before is taken back.
     */
    public CompletableFuture<State> pause() {
        CompletableFuture<State> done = new CompletableFuture<>();
        send(new Command.Pause(done));
        if (!started) {
            // If the thread starts just now it finds the command, and nothing ran before that.
            done.complete(State.PAUSED);
        }
        return done;
    }

    /** Ends the thread; returns at once. */
    public void finish() {
        send(new Command.Finish());
    }

    /**
     * Runs {@code action} with the vCPU on its thread, between two instructions.
     *
     * @return its result; fails if the vCPU has finished
     */
    public <T> Future<T> call(Function<Vcpu, T> action) {
        CompletableFuture<T> result = new CompletableFuture<>();
        send(
                new Command.Call(() -> {
                    if (state == State.FINISHED) {
                        result.cancel(false);
                        return;
                    }
                    try {
                        result.complete(action.apply(vcpu));
                    } catch (RuntimeException e) {
                        result.completeExceptionally(e);
                    } catch (Error e) {
                        // The thread is ending; do not leave the caller waiting.
                        result.completeExceptionally(e);
                        throw e;
                    }
                }));
        return result;
    }

    /** Whether the guest has started this vCPU; false also if its thread does not answer. */
    public boolean isStarted() throws InterruptedException {
        try {
            CpuState.Events events =
                    call(cpu -> cpu.state().events()).get(COUNT_MILLIS, TimeUnit.MILLISECONDS);
            return !events.waitForSipi() && !events.initPending();
        } catch (CancellationException | ExecutionException | TimeoutException e) {
            return false;
        }
    }

    /** Has vCPUs count what they have done so far: hot code is counted once it is left. */
    public static void bringUpToDate(List<VcpuThread> vcpus) {
        List<Future<Integer>> left = vcpus.stream().map(each -> each.call(Vcpu::index)).toList();
        for (Future<Integer> each : left) {
            try {
                each.get(COUNT_MILLIS, TimeUnit.MILLISECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return;
            } catch (CancellationException | ExecutionException | TimeoutException e) {
                // It has ended, or rests: what it has counted by then is right.
            }
        }
    }

    /**
     * Waits for the thread to end after {@link #finish}.
     *
     * @return false if it still runs after {@code millis} milliseconds
     */
    public boolean join(long millis) {
        if (Thread.currentThread() == thread || thread.getState() == Thread.State.NEW) {
            return true;
        }
        boolean interrupted = false;
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        long left;
        while (thread.isAlive() && (left = deadline - System.nanoTime()) > 0) {
            try {
                TimeUnit.NANOSECONDS.timedJoin(thread, left);
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        return !thread.isAlive();
    }

    private void send(Command command) {
        commands.add(command);
        vcpu.kick();
        LockSupport.unpark(thread);
        if (state == State.FINISHED) {
            // The thread may have looked for the last time before the command was there.
            drain();
        }
    }

    private void loop() {
        try {
            while (state != State.FINISHED) {
                drain();
                switch (state) {
                    case PAUSED -> awaitCommand();
                    case RUNNING -> {
                        if (plugged) {
                            handle(vcpu.run());
                        } else {
                            awaitCommand();
                        }
                    }
                    case FINISHED -> {}
                }
            }
        } catch (Throwable e) {
            state = State.FINISHED;
            listener.failed(vcpu.index(), describe(e));
        } finally {
            state = State.FINISHED;
            drain();
        }
    }

    private void awaitCommand() {
        if (commands.isEmpty()) {
            LockSupport.park(this);
        }
    }

    private void drain() {
        Command command;
        while ((command = commands.poll()) != null) {
            switch (command) {
                case Command.Pause p -> {
                    if (state == State.RUNNING) {
                        state = State.PAUSED;
                    }
                    p.done.complete(state);
                }
                case Command.Resume r -> {
                    if (state == State.PAUSED) {
                        state = State.RUNNING;
                    }
                }
                case Command.Finish f -> state = State.FINISHED;
                case Command.Call c -> c.action.run();
            }
        }
    }

    /** Whether it runs guest code, or would if the host gave it a CPU. Any thread may call. */
    public boolean isWorking() {
        return state == State.RUNNING && plugged && !parked;
    }

    private void handle(VcpuExit exit) {
        switch (exit) {
            case VcpuExit.Kicked k -> {}
            case VcpuExit.Halted h -> {
                long start = System.nanoTime();
                while (!vcpu.hasWork() && commands.isEmpty()) {
                    if (System.nanoTime() - start < HALT_POLL_NANOS) {
                        Thread.onSpinWait();
                    } else {
                        parked = true;
                        LockSupport.park(this);
                        parked = false;
                    }
                }
            }
            case VcpuExit.Shutdown s -> {
                state = State.PAUSED;
                listener.tripleFault(vcpu.index(), s.reason());
            }
            case VcpuExit.Failure f -> {
                state = State.PAUSED;
                listener.failed(vcpu.index(), f.reason());
            }
            case VcpuExit.Debug d -> {
                Consumer<Vcpu> t = tracer;
                if (t != null) {
                    t.accept(vcpu);
                } else {
                    state = State.PAUSED;
                    listener.debugged(vcpu.index(), null);
                }
            }
            case VcpuExit.Watched w -> {
                state = State.PAUSED;
                listener.debugged(vcpu.index(), w.watchpoint());
            }
        }
    }

    /** One line that names the error and where it came from. */
    private static String describe(Throwable e) {
        StackTraceElement[] trace = e.getStackTrace();
        return e + (trace.length == 0 ? "" : " at " + trace[0]);
    }
}
