package io.queztl.node;

import io.queztl.api.StopOptions;
import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.QueztlProgram;
import io.queztl.linux.ChildProcesses;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.ForeignErrors;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Log;
import io.queztl.linux.Mmap;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmRun;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * One stop of one VM: a request to the guest, the grace period, the force stop, and SIGKILL for a
 * runner that does not carry that out.
 *
 * <p>A persistent VM has ended when its lock is free. A transient VM has ended when its runner
 * closes the control connection; the stop holds on to that connection, since another VM may take
 * the name at once.
 */
final class VmStopper implements AutoCloseable {
    private static final int SIGKILL = 9;

    /** How long a guest has to flush its disks after its programs were killed. */
    private static final int KILLED_SECONDS = 15;

    /** How many times it gets that long if it keeps writing. */
    private static final int KILLED_ROUNDS = 20;

    /** How long a runner has to open its control socket, and a killed one to end. */
    private static final int RUNNER_SECONDS = 60;

    /** How long a runner has to answer a request that leaves no grace, and to end after that. */
    private static final int FORCE_SECONDS = 10;

    /** What remains of that for a runner that has left a request unanswered already. */
    private static final int SILENT_SECONDS = 2;

    private static final int POLL_MILLIS = 10;

    private final VmCatalog catalog;
    private final String name;
    private final @Nullable StoredVm stored;
    private final @Nullable ControlClient lifeline;

    /** The runner of a transient VM. */
    private final @Nullable ProcessHandle peer;

    private enum Answer {
        ACCEPTED,
        /** The guest cannot receive the request, for example because GDB has paused it. */
        REFUSED,
        /** The runner is of an earlier version, which lacks the request. */
        UNKNOWN,
        NONE
    }

    private VmStopper(
            VmCatalog catalog,
            String name,
            @Nullable StoredVm stored,
            @Nullable ControlClient lifeline) {
        this.catalog = catalog;
        this.name = name;
        this.stored = stored;
        this.lifeline = lifeline;
        peer = stored == null ? listener() : null;
    }

    static VmStopper ofPersistent(VmCatalog catalog, StoredVm vm) {
        return new VmStopper(catalog, vm.title(), vm, null);
    }

    /**
     * @throws CommandException if no VM of that name is running
     */
    static VmStopper ofTransient(VmCatalog catalog, String name) {
        return new VmStopper(catalog, name, null, ControlClient.connect(catalog.sockets(), name));
    }

    void stop(StopOptions how) throws InterruptedException {
        Operation<Operation.Done> request =
                switch (how.request()) {
                    case POWER_BUTTON -> new Operation.Stop(false);
                    case SHUTDOWN -> new Operation.Shutdown();
                    case SIGNAL -> new Operation.Signal(how.signal());
                };
        int grace = how.graceSeconds();
        if (!how.force()) {
            send(request);
            if (grace > 0 && !awaitEnd(grace)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "VM '%s' has not ended within %d s; end it with 'queztl stop --force %s'."
                                .formatted(name, grace, name));
            }
            return;
        }
        Answer answer = grace > 0 ? ask(request, RUNNER_SECONDS) : Answer.REFUSED;
        if (answer == Answer.ACCEPTED && awaitEnd(grace)) {
            return;
        }
        if (grace == 0 && how.request() != StopOptions.Request.SIGNAL && !how.discard()) {
            forceStop(FORCE_SECONDS);
            return;
        }
        if (answer != Answer.NONE) {
            answer = ask(new Operation.Kill(how.discard()), FORCE_SECONDS);
        }
        if (answer == Answer.UNKNOWN) {
            answer = ask(new Operation.Signal(SIGKILL), FORCE_SECONDS);
        }
        if (answer != Answer.ACCEPTED || !awaitFlush()) {
            cutOff(answer);
        }
    }

    /** Waits for the end of a guest whose programs are killed, while it writes or sends. */
    private boolean awaitFlush() throws InterruptedException {
        long written = -1;
        for (int round = 0; !awaitEnd(round == 0 ? 1 : KILLED_SECONDS); round++) {
            long before = written;
            written = within(SILENT_SECONDS, this::writtenBytes, 0L);
            if (written <= before || round == KILLED_ROUNDS) {
                return awaitEnd(1); // a runner that is ending does not answer
            }
        }
        return true;
    }

    private long writtenBytes() {
        try (ControlClient client = connect()) {
            return Operations.ask(client, new Operation.Traffic()).ways().stream()
                    .filter(each -> each.way().equals("write") || each.way().equals("send"))
                    .mapToLong(Operation.Way::bytes)
                    .sum();
        } catch (CommandException e) {
            Log.debug(VmStopper.class, "the progress of a flush", e);
            return 0;
        }
    }

    /** Force stops a guest that was asked to end, unless it has just done so. */
    private void cutOff(Answer answer) throws InterruptedException {
        if (stored != null && !stored.running()) {
            return;
        }
        forceStop(answer == Answer.NONE ? SILENT_SECONDS : FORCE_SECONDS);
        Log.warn(VmStopper.class, stored, "VM '%s': %s".formatted(name, Operation.Kill.FORCED_OFF));
    }

    /**
     * Shuts the guest down as {@link Operation.HostShutdown} says, or else forces it off.
     *
     * @return false if it took an ordinary stop, which the runner records as the user's
     */
    boolean stopWithHost() throws InterruptedException {
        int grace = Operation.HostShutdown.GRACE_SECONDS;
        Answer answer = ask(new Operation.HostShutdown(), FORCE_SECONDS);
        if (answer == Answer.REFUSED) {
            stop(StopOptions.within(grace)); // which resumes a VM that is paused
        } else if (answer == Answer.NONE || !awaitEnd(grace)) {
            cutOff(answer);
        }
        return answer != Answer.REFUSED;
    }

    private void forceStop(int seconds) throws InterruptedException {
        long begun = System.nanoTime();
        if (unreachable() instanceof ProcessHandle unreachable) {
            unreachable.destroy(); // without its socket, a runner force stops on SIGTERM
            resumeRunner();
        } else if (ask(new Operation.Stop(true), seconds) == Answer.REFUSED
                && unreachable() == null) {
            // As in the switchover of a migration, which a kill must not interrupt.
            requireEnd(1, "its process refuses; try again");
            return;
        }
        long spent = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begun);
        if (awaitEnd((int) Math.max(0, seconds - spent))) {
            return;
        }
        ProcessHandle known = runner();
        ProcessHandle runner = known == null && stored != null ? startingRunner() : known;
        if (runner == null) {
            requireEnd(
                    RUNNER_SECONDS,
                    "another command is using it, or its process is not visible from here");
            return;
        }
        runner.destroyForcibly();
        requireEnd(
                RUNNER_SECONDS,
                "its process %d was killed, but is stuck in the host's kernel; check the host's disks"
                        .formatted(runner.pid()));
    }

    private @Nullable ProcessHandle unreachable() {
        return stored == null ? null : catalog.unreachable(stored);
    }

    private void requireEnd(int seconds, String reason) throws InterruptedException {
        if (!awaitEnd(seconds)) {
            throw new CommandException(
                    ErrorCode.CONFLICT, "cannot stop VM '%s': %s.".formatted(name, reason));
        }
    }

    private Answer ask(Operation<Operation.Done> request, int seconds) throws InterruptedException {
        return within(seconds, () -> trySend(request), Answer.NONE);
    }

    /** Calls the runner from another thread, since even connecting to a hung one can block. */
    private <T> T within(int seconds, Callable<T> call, T otherwise) throws InterruptedException {
        FutureTask<T> task = new FutureTask<>(call);
        Thread.ofPlatform().daemon().name("queztl-stop").start(task);
        try {
            for (int second = 0; second < seconds; second++) {
                try {
                    return task.get(1, TimeUnit.SECONDS);
                } catch (TimeoutException e) {
                    resumeRunner();
                }
            }
            return otherwise;
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException cause
                    ? cause
                    : new IllegalStateException(e);
        } finally {
            task.cancel(true);
        }
    }

    private Answer trySend(Operation<Operation.Done> request) throws InterruptedException {
        try {
            send(request);
            return Answer.ACCEPTED;
        } catch (CommandException e) {
            Log.debug(VmStopper.class, "a stop request", e);
            if (e.getCause() instanceof CommandException cause
                    && ForeignErrors.isUnknownControlCommand(cause, Operations.name(request))) {
                return Answer.UNKNOWN;
            }
            return e.code() == ErrorCode.NOT_FOUND ? Answer.NONE : Answer.REFUSED;
        }
    }

    /** Lets a runner that SIGSTOP has stopped finish its writes and record its end. */
    private void resumeRunner() {
        if (Mmap.available() && runner() instanceof ProcessHandle runner && runner.isAlive()) {
            ChildProcesses.signal((int) runner.pid(), ChildProcesses.SIGCONT);
        }
    }

    /** Returns the VM's process; null if it has ended, or if no runner holds the VM. */
    private @Nullable ProcessHandle runner() {
        if (stored == null) {
            return peer;
        }
        // The record is that of the previous run until the guest starts.
        VmRun run = stored.run();
        ProcessHandle recorded = run == null ? null : other(run.pid());
        if (recorded != null && VmLock.isOpenIn(recorded, stored)) {
            return recorded;
        }
        ProcessHandle starting = listener();
        return starting != null && VmLock.isOpenIn(starting, stored) ? starting : null;
    }

    /** Searches all processes for a runner that holds the VM, and has no control socket yet. */
    private @Nullable ProcessHandle startingRunner() throws InterruptedException {
        StoredVm vm = Objects.requireNonNull(stored);
        List<ProcessHandle> found =
                ProcessHandle.allProcesses()
                        .filter(each -> QueztlProgram.isRunner(each) && VmLock.isOpenIn(each, vm))
                        .toList();
        // The runner of another VM may have been testing the lock.
        TimeUnit.SECONDS.sleep(1);
        return found.stream().filter(each -> VmLock.isOpenIn(each, vm)).findFirst().orElse(null);
    }

    /** Returns the process that listens on the control socket, which need not answer for that. */
    private @Nullable ProcessHandle listener() {
        try {
            return other(DescriptorSocket.listener(catalog.sockets().socket(name)));
        } catch (IOException | LinuxException e) {
            Log.debug(VmStopper.class, "the search for a runner", e);
            return null;
        }
    }

    private static @Nullable ProcessHandle other(long pid) {
        return pid <= 0 || pid == ProcessHandle.current().pid()
                ? null
                : ProcessHandle.of(pid).orElse(null);
    }

    /** Sends a request, unless the VM ends first. Waits for a VM that is still starting. */
    private void send(Operation<Operation.Done> request) throws InterruptedException {
        long begun = System.nanoTime();
        while (stored == null || stored.running()) {
            // A runner that is ending has no socket either, hence the second look.
            if (unreachable() != null && !awaitEnd(1)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "the control socket of VM '%s' is gone; end it with 'queztl stop --force %s'."
                                .formatted(name, name));
            }
            ControlClient client = null;
            try {
                client = connect();
                if (!(request instanceof Operation.Kill
                        || (request instanceof Operation.Stop stop && stop.force()))) {
                    resume(client);
                }
                Operations.ask(client, request);
                return;
            } catch (CommandException e) {
                boolean late =
                        TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begun) > RUNNER_SECONDS;
                if (e.code() != ErrorCode.NOT_FOUND || late || client != null && client.silent()) {
                    throw e;
                }
                if (stored == null) {
                    return; // it has just ended
                }
            } finally {
                if (client != null) {
                    client.close();
                }
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
    }

    private ControlClient connect() {
        return catalog.connect(stored == null ? name : stored.id());
    }

    /** A paused guest would neither see the request nor flush its disks. */
    private static void resume(ControlClient client) {
        try {
            Operations.ask(client, new Operation.Resume());
        } catch (CommandException e) {
            if (client.silent()) {
                throw e;
            }
            Log.debug(VmStopper.class, "the resumption before a stop", e);
        }
    }

    /** Returns false if the VM has not ended after so many seconds. */
    private boolean awaitEnd(int seconds) throws InterruptedException {
        if (stored == null) {
            return Objects.requireNonNull(lifeline).awaitEnd(seconds);
        }
        long begun = System.nanoTime();
        while (stored.running()) {
            if (TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begun) >= seconds) {
                return false;
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        return true;
    }

    @Override
    public void close() {
        if (lifeline != null) {
            lifeline.close();
        }
    }
}
