package io.queztl.runner;

import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.CpuContention;
import io.queztl.base.process.IdleCpu;
import io.queztl.emulator.jvm.JavaHeap;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Log;
import io.queztl.linux.OwnProcess;
import io.queztl.linux.ProcessFork;
import io.queztl.linux.ProcessTree;
import io.queztl.linux.Terminal;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's standby runner for containers. It warms its JVM up, and forks a runner for each
 * container ({@code docs/inside/starts.md}). No program of an image runs in it, so it keeps its
 * privileges. Its commands come on standard input ({@code docs/formats/launch.md}).
 */
final class RunnerTemplate {
    /** Further rehearsals make a start no faster. */
    private static final int STARTS = 8;

    /** By then HotSpot has compiled what containers use most. */
    private static final Duration WARM_UP = Duration.ofSeconds(20);

    /** A server that starts is idle now and then, but its user is waiting. */
    private static final Duration START = Duration.ofSeconds(15);

    private static final Duration POLL = Duration.ofMillis(10);

    /** A shorter round has only started its guest. */
    private static final Duration LEAST_ROUND = Duration.ofSeconds(1);

    private static final int MANY_CPUS = 32;

    /** On a host that stays busy, the warm-up waits for the next command. */
    private static final Duration BUSY_LIMIT = Duration.ofMinutes(1);

    private static final Duration THREADS_LIMIT = Duration.ofSeconds(1);

    /** The guests of further first containers are cached by their second. */
    private static final int MAX_UNCACHED = 16;

    /** The requests of first containers whose guests are still to be cached. */
    private final Queue<byte[]> uncached = new ArrayDeque<>();

    private final Home home;
    private final boolean software;
    private @Nullable ProcessFork forks;

    /** Has the size of the user's containers; null while no warm-up is due. */
    private @Nullable VmSpec example;

    /** The newest fork, and when its container counts as started. */
    private long lastFork, lastForkStarted = System.nanoTime();

    private boolean hasRunGuest;
    private boolean heapUsed;
    private int starts;
    private int rounds;
    private Duration warmedUp = Duration.ZERO;

    RunnerTemplate(Home home) {
        this.home = home;
        software = !WarmUp.mayUseKvm(home);
        try {
            forks = new ProcessFork();
        } catch (IOException e) {
            Log.debug(RunnerTemplate.class, "the preparation of forks", e);
        }
    }

    /**
     * Follows the daemon's commands.
     *
     * @return true in a process that is to run a VM, whose standard input and output are then a
     *     socket; false if the daemon has exited
     */
    boolean serve() throws IOException, InterruptedException {
        for (byte[] line; (line = nextLine()) != null; cacheGuests(), warmUp(), renewHeap()) {
            if (line.length == 0 || line[0] != '/') {
                rehearse(line);
            } else if (connect(Path.of(new String(line, StandardCharsets.UTF_8)))) {
                return true;
            }
        }
        return false;
    }

    private static byte @Nullable [] nextLine() throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int next; (next = System.in.read()) != '\n'; line.write(next)) {
            if (next < 0) {
                return null;
            }
        }
        return line.toByteArray();
    }

    private static boolean hasCommand() {
        try {
            return System.in.available() != 0 || Terminal.hasInputEnded();
        } catch (IOException e) {
            return true; // Reading it reports the error.
        }
    }

    /** Returns true in the process that takes the connection: a fork, or else this one. */
    private boolean connect(Path path) throws IOException, InterruptedException {
        try (DescriptorSocket socket = DescriptorSocket.connect(path)) {
            if (socket == null) {
                return false; // The daemon has stopped waiting.
            }
            long runner = fork(socket);
            if (runner != 0) {
                announce(runner, socket);
                if (runner != OwnProcess.pid()) {
                    lastFork = runner;
                    lastForkStarted = System.nanoTime() + START.toNanos();
                    return false;
                }
            }
            announce(OwnProcess.pid(), socket); // proves that the fork works
            socket.becomeStandardStreams();
            return true;
        }
    }

    private static void announce(long runner, DescriptorSocket socket) throws IOException {
        socket.send(ByteBuffer.allocate(Long.BYTES).putLong(runner).array());
    }

    /** Like {@link ProcessFork#fork}, but returns this process's ID if that fails. */
    private long fork(DescriptorSocket socket) throws InterruptedException {
        try {
            return forks == null ? OwnProcess.pid() : forks.fork(socket);
        } catch (IOException e) {
            Log.debug(RunnerTemplate.class, "the fork of a runner", e);
            return OwnProcess.pid();
        }
    }

    private void rehearse(byte[] request) throws InterruptedException {
        example = StartRehearsal.spec(home, request);
        if (software && example instanceof VmSpec spec && StartRehearsal.isGuestDue(home, spec)) {
            if (uncached.size() < MAX_UNCACHED) {
                uncached.add(request);
            }
        } else {
            rehearseStart(request);
        }
    }

    private void cacheGuests() throws InterruptedException {
        while (uncached.peek() instanceof byte[] request
                && awaitLastFork()
                && IdleCpu.await(BUSY_LIMIT, RunnerTemplate::hasCommand)) {
            if (StartRehearsal.spec(home, request) instanceof VmSpec spec) {
                StartRehearsal.cacheGuest(home, spec, RunnerTemplate::hasCommand);
            }
            discardMachines();
            if (!hasCommand()) {
                rehearseStart(uncached.remove());
            }
        }
    }

    private void rehearseStart(byte[] request) throws InterruptedException {
        if (starts < STARTS && !hasCommand()) {
            starts++;
            hasRunGuest |= StartRehearsal.run(home, request, software);
            discardMachines();
        }
    }

    private void warmUp() throws IOException, InterruptedException {
        if (software && !hasRunGuest && !hasCommand()) {
            // A busy host may never have time for more than this.
            hasRunGuest = true;
            WarmUp.ifCached(home, RunnerTemplate::hasCommand);
            discardMachines();
        }
        while (software
                && forks != null
                && example instanceof VmSpec like
                && warmedUp.compareTo(WARM_UP) < 0
                && awaitLastFork()
                && IdleCpu.awaitQuiet(BUSY_LIMIT, RunnerTemplate::hasCommand)) {
            long start = System.nanoTime();
            long cpuBefore = ProcessTree.cpuNanos(OwnProcess.pid());
            CpuContention contention = new CpuContention();
            BooleanSupplier over = () -> hasCommand() || isPressed(contention);
            if (!WarmUpContainer.run(home, like, rounds++, over)) {
                example = null;
            }
            // Time in which the round had no CPU has warmed nothing up.
            long cpu = ProcessTree.cpuNanos(OwnProcess.pid()) - cpuBefore;
            Duration spent = Duration.ofNanos(Math.min(cpu, System.nanoTime() - start));
            if (spent.compareTo(LEAST_ROUND) > 0) {
                warmedUp = warmedUp.plus(spent);
            }
            String state = warmedUp.compareTo(WARM_UP) < 0 ? "unfinished" : "complete";
            Log.debugf(
                    RunnerTemplate.class,
                    "round %d has taken %d ms; the warm-up is %s",
                    rounds,
                    spent.toMillis(),
                    example == null ? "given up" : state);
            discardMachines();
        }
    }

    /** A fork would copy each used page of the young generation at its first write. */
    private void renewHeap() {
        if (heapUsed && IdleCpu.awaitQuiet(BUSY_LIMIT, RunnerTemplate::hasCommand)) {
            heapUsed = false;
            JavaHeap.renewYoung();
        }
    }

    /** Waits until the newest container has started or ended; false if a command comes first. */
    private boolean awaitLastFork() throws InterruptedException {
        while (!hasCommand()) {
            if (System.nanoTime() - lastForkStarted >= 0 || ProcessHandle.of(lastFork).isEmpty()) {
                return true;
            }
            Thread.sleep(POLL);
        }
        return false;
    }

    /** On a large host, the few CPUs of a round slow nobody much. */
    private static boolean isPressed(CpuContention contention) {
        return Runtime.getRuntime().availableProcessors() < MANY_CPUS && contention.wasSeen();
    }

    /**
     * Ends the threads that still wait for a closed VM, and collects it. That unmaps the vCPUs'
     * shared memory.
     */
    private void discardMachines() throws InterruptedException {
        Thread[] threads = new Thread[Thread.activeCount() * 2];
        int count = Thread.enumerate(threads);
        List<Thread> left =
                Arrays.stream(threads, 0, count)
                        .filter(thread -> thread.getName().startsWith("queztl-"))
                        .toList();
        left.forEach(Thread::interrupt);
        long end = System.nanoTime() + THREADS_LIMIT.toNanos();
        for (Thread thread : left) {
            boolean _ = thread.join(Duration.ofNanos(end - System.nanoTime()));
        }
        System.gc();
        heapUsed = true;
    }
}
