package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.linux.OwnProcess;
import io.queztl.linux.ProcessTree;
import io.queztl.machine.time.Clock;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.runner.agent.HostDelay;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.snapshot.SavedContainer;
import io.queztl.store.vm.Health;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.builder.VirtualMachine;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Runs a {@link HealthCheck} in the guest periodically, and records the results. This runs in the
 * VM's own process, so no VM waits for another one's check and no daemon is needed. Times are the
 * guest's: none passes while the VM is paused.
 */
public final class HealthProbes implements AutoCloseable {
    /** The limit that Docker has, too. */
    private static final int MAX_OUTPUT = 4096;

    private static final long POLL_MILLIS = 250;

    /**
     * Checks are written for a native CPU. So while the guest is busy, a check gets at least this
     * long, and failures do not count during {@link #MIN_START_MILLIS}.
     */
    private static final long MIN_TIMEOUT_MILLIS = 10_000;

    private static final long MIN_START_MILLIS = 60_000;

    /**
     * The pause is at least this many times a check's CPU time, so that slow checks do not starve
     * the guest.
     */
    private static final int PAUSE_FACTOR = 3;

    /** A guest that has computed for more than this part of the time is busy. */
    private static final double BUSY = 0.25;

    /** How long {@link #close} waits for a check in progress. */
    private static final long END_MILLIS = 2_000;

    private final HealthCheck check;
    private final @Nullable VmLock lock;
    private final VirtualMachine machine;
    private final Clock clock;
    private final GuestAgent agent;
    private final ProcessSettings settings;
    private final String folder;
    private final Thread thread;

    /** A saved container has started already, so its first check does not wait for the interval. */
    private boolean checkAtOnce;

    private volatile Health health = Health.UNKNOWN;

    /** Cached once the guest has resolved the check's user. */
    private @Nullable GuestProgram program;

    private HealthProbes(
            HealthCheck check,
            Guest guest,
            @Nullable VmLock lock,
            VirtualMachine machine,
            GuestAgent agent,
            Future<Void> handedOff) {
        this.check = check;
        settings = ProcessSettings.of(guest);
        folder = RunningVm.workingFolder(guest);
        this.lock = lock;
        this.machine = machine;
        this.agent = agent;
        clock = machine.clock();
        if (lock != null) {
            RestoredState state = RestoredState.of(lock.vm().folder());
            checkAtOnce = state.willResume() && SavedContainer.isIn(state.snapshot());
        }
        if (lock != null && lock.isIncoming()) {
            health = Objects.requireNonNullElse(lock.vm().health(), Health.UNKNOWN);
        }
        thread =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-health")
                        .unstarted(() -> watch(handedOff));
    }

    /**
     * Starts the checks.
     *
     * @param check null for none
     * @param lock of a persistent VM, which stores the results beyond the run; or null
     * @param handedOff completes when the guest has received its command or settings
     * @return null if there is no check or no agent
     */
    public static @Nullable HealthProbes start(
            @Nullable HealthCheck check,
            Guest guest,
            @Nullable VmLock lock,
            VirtualMachine machine,
            @Nullable GuestAgent agent,
            Future<Void> handedOff) {
        if (check == null || agent == null) {
            return null;
        }
        HealthProbes probes = new HealthProbes(check, guest, lock, machine, agent, handedOff);
        probes.thread.start();
        return probes;
    }

    /** The current status and the latest results. */
    Health health() {
        return health;
    }

    private void watch(Future<Void> handedOff) {
        try {
            handedOff.get();
            while (!agent.isReady()) {
                Thread.sleep(POLL_MILLIS);
            }
            long start = guestTime();

            Health last = lock == null ? null : lock.vm().health();
            health = last == null ? Health.UNKNOWN : last;
            long took = 0;
            while (!machine.ended()) {
                boolean early =
                        since(start) < check.startMillis()
                                && health.status() == Health.Status.STARTING;
                long interval = early ? check.startIntervalMillis() : check.intervalMillis();
                Load pause = new Load();
                sleep(checkAtOnce ? 0 : Math.max(interval, PAUSE_FACTOR * took));
                boolean starts =
                        since(start) < check.startMillis()
                                || since(start) < MIN_START_MILLIS && pause.isBusy();
                Load own = new Load();
                Health.Probe probe = probe();
                took = own.millis();
                checkAtOnce &= probe == null;
                if (checkAtOnce) {
                    Thread.sleep(POLL_MILLIS);
                }
                if (probe != null && !machine.ended()) {
                    health = health.after(probe, check.retries(), starts);
                    if (lock != null) {
                        lock.health(health);
                    }
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    /**
     * Measures from its creation how long the VM has computed, or has waited for the host's CPUs.
     */
    private static final class Load {
        private final long start = System.nanoTime();
        private final long cpu = cpuNanos();
        private final long delay = HostDelay.nanos();

        private static long cpuNanos() {
            try {
                return ProcessTree.cpuNanos(OwnProcess.pid());
            } catch (IOException e) {
                return System.nanoTime(); // always busy
            }
        }

        /** The CPU time, or the elapsed time if that is less. */
        long millis() {
            return TimeUnit.NANOSECONDS.toMillis(
                    Math.min(cpuNanos() - cpu, System.nanoTime() - start));
        }

        boolean isBusy() {
            return cpuNanos() - cpu + HostDelay.nanos() - delay
                    > BUSY * (System.nanoTime() - start);
        }
    }

    /** The guest's time, without the time that its vCPUs waited for a busy host. */
    private long guestTime() {
        return runningNanos() - HostDelay.nanos();
    }

    /** The guest's time, without the time that its container was suspended. */
    private long runningNanos() {
        return clock.nanos() - agent.freezer().suspendedNanos();
    }

    /** In milliseconds. */
    private long since(long guestTime) {
        return TimeUnit.NANOSECONDS.toMillis(guestTime() - guestTime);
    }

    private void sleep(long millis) throws InterruptedException {
        long until = runningNanos() + TimeUnit.MILLISECONDS.toNanos(millis);
        for (long left = left(until); left > 0; left = left(until)) {
            Thread.sleep(clock.paused() || agent.freezer().isSuspended() ? POLL_MILLIS : left);
        }
    }

    /** In milliseconds, rounded up. */
    private long left(long until) {
        return Math.ceilDiv(until - runningNanos(), TimeUnit.MILLISECONDS.toNanos(1));
    }

    /** Runs the check once; null if the guest ended or rebooted before the check finished. */
    private Health.@Nullable Probe probe() throws InterruptedException {
        Instant start = Instant.now();
        long timeoutMillis = check.timeoutMillis();
        BoundedBytes output = new BoundedBytes(MAX_OUTPUT);
        int status = -1;
        String reason = "";
        try (AgentSession session = agent.start(program(), output, output)) {
            long begin = guestTime();
            OptionalInt ended = OptionalInt.empty();
            for (long limit = timeoutMillis;
                    ended.isEmpty() && since(begin) < limit && agent.serves(session); ) {
                Load load = new Load();
                ended = session.await(POLL_MILLIS);
                if (load.isBusy()) {
                    limit =
                            Math.max(
                                    limit,
                                    Math.min(
                                            since(begin) + timeoutMillis + POLL_MILLIS,
                                            MIN_TIMEOUT_MILLIS));
                }
            }
            if (ended.isPresent()) {
                status = ended.getAsInt();
            } else if (agent.serves(session)) {
                session.kill();
                reason = "Health check exceeded timeout (%d ms)".formatted(timeoutMillis);
            } else {
                return null;
            }
        } catch (ControlException e) {
            reason = String.valueOf(e.getMessage());
        }
        if (!agent.isReady()) {
            return null;
        }
        String printed = output.toString(StandardCharsets.UTF_8);
        String text =
                reason.isEmpty() || printed.isEmpty() ? reason + printed : reason + ": " + printed;
        return new Health.Probe(start, Instant.now(), status, text);
    }

    private GuestProgram program() throws ControlException, InterruptedException {
        GuestProgram known = program;
        if (known == null) {
            known =
                    new GuestProgram(
                            check.words(), List.of(), folder, "", null, false, settings.encoded());
            if (!check.user().isEmpty()) {
                known = GuestUser.runAs(known, check.user(), agent);
            }
            program = known;
        }
        return known;
    }

    /** Stops the checks; no result is stored afterwards. */
    @Override
    public void close() {
        thread.interrupt();
        try {
            thread.join(END_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
