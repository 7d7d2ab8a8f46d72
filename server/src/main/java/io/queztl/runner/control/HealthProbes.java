package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.machine.time.Clock;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.runner.agent.HostDelay;
import io.queztl.store.vm.Health;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.builder.VirtualMachine;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Asks a guest from time to time whether it is well, as its {@link HealthCheck} says, and keeps the
 * answers. This is the VM's own process, so no VM waits for another one's check, and nobody else
 * has to be there. Times are the guest's: none passes while the VM is paused.
 */
public final class HealthProbes implements AutoCloseable {
    /** What Docker keeps, too. */
    private static final int MOST_OUTPUT = 4096;

    private static final long LOOK_MILLIS = 250;

    /**
     * Whoever wrote a check had a native CPU in mind: with less time than this, every check of a
     * guest that is well might be ended, and one that only starts be called unwell.
     */
    private static final long LEAST_TIMEOUT_MILLIS = 10_000;

    private static final long LEAST_START_MILLIS = 60_000;

    /** A check that takes longer than its interval is not to keep the guest from its work. */
    private static final int PAUSES = 3;

    /** For a check at work to hear that it is over. */
    private static final long END_MILLIS = 2_000;

    private final HealthCheck check;
    private final @Nullable VmLock hold;
    private final VirtualMachine machine;
    private final Clock clock;
    private final GuestAgent agent;
    private final ProcessSettings settings;
    private final Thread thread;

    private volatile Health health = Health.UNKNOWN;

    /** Known once the guest has said who the user is. */
    private @Nullable GuestProgram program;

    private HealthProbes(
            HealthCheck check,
            ProcessSettings settings,
            @Nullable VmLock hold,
            VirtualMachine machine,
            GuestAgent agent,
            Future<Void> begun) {
        this.check = check;
        this.settings = settings;
        this.hold = hold;
        this.machine = machine;
        this.agent = agent;
        clock = machine.clock();
        thread = Thread.ofPlatform().daemon().name("queztl-health").unstarted(() -> watch(begun));
    }

    /**
     * Begins, if there is somebody to ask.
     *
     * @param check null if nobody wants to know
     * @param hold has the answers kept, also when the VM has ended; null if nothing of it is
     * @param begun done when the guest has been told what it is for
     * @return null if there is nothing to do
     */
    public static @Nullable HealthProbes start(
            @Nullable HealthCheck check,
            ProcessSettings settings,
            @Nullable VmLock hold,
            VirtualMachine machine,
            @Nullable GuestAgent agent,
            Future<Void> begun) {
        if (check == null || agent == null) {
            return null;
        }
        HealthProbes probes = new HealthProbes(check, settings, hold, machine, agent, begun);
        probes.thread.start();
        return probes;
    }

    /** What is known by now. */
    Health health() {
        return health;
    }

    private void watch(Future<Void> begun) {
        try {
            begun.get();
            while (!agent.isReady()) {
                Thread.sleep(LOOK_MILLIS);
            }
            long start = own();
            long startMillis = Math.max(check.startMillis(), LEAST_START_MILLIS);
            Health last = hold == null ? null : hold.vm().health();
            health = last == null ? Health.UNKNOWN : last;
            long took = 0;
            while (!machine.ended()) {
                boolean early =
                        since(start) < check.startMillis()
                                && health.status() == Health.Status.STARTING;
                long interval = early ? check.startIntervalMillis() : check.intervalMillis();
                sleep(Math.max(interval, PAUSES * took));
                boolean starts = since(start) < startMillis;
                long begin = own();
                Health.Probe probe = probe();
                took = since(begin);
                if (probe != null && !machine.ended()) {
                    health = health.after(probe, check.retries(), starts);
                    if (hold != null) {
                        hold.health(health);
                    }
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Time that the guest had: not that for which a busy host has let it wait. */
    private long own() {
        return clock.nanos() - HostDelay.nanos();
    }

    /** Milliseconds. */
    private long since(long own) {
        return TimeUnit.NANOSECONDS.toMillis(own() - own);
    }

    private void sleep(long millis) throws InterruptedException {
        long until = clock.nanos() + TimeUnit.MILLISECONDS.toNanos(millis);
        for (long left = left(until); left > 0; left = left(until)) {
            Thread.sleep(clock.paused() ? LOOK_MILLIS : left);
        }
    }

    /** Milliseconds, at least one if there is any time left. */
    private long left(long until) {
        return Math.ceilDiv(until - clock.nanos(), TimeUnit.MILLISECONDS.toNanos(1));
    }

    /** Runs the program once; null if the guest ended, or began anew, before it did. */
    private Health.@Nullable Probe probe() throws InterruptedException {
        Instant start = Instant.now();
        long timeoutMillis = Math.max(check.timeoutMillis(), LEAST_TIMEOUT_MILLIS);
        BoundedBytes output = new BoundedBytes(MOST_OUTPUT);
        int status = -1;
        String reason = "";
        try (AgentSession session = agent.start(program(), output, output)) {
            long begin = own();
            OptionalInt ended = OptionalInt.empty();
            while (ended.isEmpty() && since(begin) < timeoutMillis && agent.isReady()) {
                ended = session.await(LOOK_MILLIS);
            }
            if (ended.isPresent()) {
                status = ended.getAsInt();
            } else if (agent.isReady()) {
                session.kill();
                reason = "Health check exceeded timeout (%d ms)".formatted(timeoutMillis);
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
                            check.words(), List.of(), "", "", null, false, settings.encoded());
            if (!check.user().isEmpty()) {
                known = GuestUser.runs(known, check.user(), agent);
            }
            program = known;
        }
        return known;
    }

    /** Ends it; nothing more is kept then. */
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
