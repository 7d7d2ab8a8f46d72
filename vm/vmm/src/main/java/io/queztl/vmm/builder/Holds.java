package io.queztl.vmm.builder;

import io.queztl.machine.compute.ComputeService;
import io.queztl.machine.time.TimerThread;
import io.queztl.machine.time.VmClock;
import io.queztl.vmm.vcpu.VcpuThread;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Controls whether a VM runs: its vCPUs, its clock and its GPU run while it has no holder. Each
 * holder counts once, however often it asks. Any thread may call any method, except that a vCPU
 * thread may call only {@link #add} and {@link #release}.
 */
final class Holds {
    /** Linux would report a longer step of its clock as a lockup. */
    static final long MAX_STEP_NANOS = 10_000_000_000L;

    private final List<VcpuThread> all;
    private final VmClock clock;
    private final TimerThread timers;
    private final @Nullable ComputeService gpu;

    // guarded by this
    private final Set<Object> holders = new HashSet<>();

    /** The holders whose time counts on the clock afterwards. */
    private Predicate<Object> counted = _ -> false;

    /** When the clock stopped, by {@link System#nanoTime}; null unless that time is to count. */
    private @Nullable Long stopped;

    /** The vCPUs that resume with the VM: all of them, except while a debugger steps one. */
    private List<VcpuThread> chosen;

    /**
     * @param first holds it from the beginning
     */
    Holds(
            List<VcpuThread> vcpus,
            VmClock clock,
            TimerThread timers,
            @Nullable ComputeService gpu,
            Object first) {
        all = vcpus;
        chosen = vcpus;
        this.clock = clock;
        this.timers = timers;
        this.gpu = gpu;
        holders.add(first);
        holdGpu();
    }

    private void holdGpu() {
        if (gpu != null) {
            gpu.hold(this);
        }
    }

    /** Lets the clock make up for the time during which only such holders have held the VM. */
    synchronized void count(Predicate<Object> some) {
        counted = some;
    }

    /** Adds a holder without pausing anything: what is paused stays so. */
    synchronized void add(Object holder) {
        holders.add(holder);
    }

    /**
     * Pauses all vCPUs at an instruction boundary, and the clock; returns once they are paused.
     *
     * @return when the first vCPU paused, by {@link System#nanoTime}
     * @throws InterruptedException if the thread is interrupted while waiting; the hold is then not
     *     taken
     */
    long hold(Object holder) throws InterruptedException {
        List<Future<Long>> stood = new ArrayList<>();
        synchronized (this) {
            holders.add(holder);
            holdGpu();
            // Under the lock, so that a resume happens entirely before or after these requests.
            all.forEach(vcpu -> stood.add(vcpu.pause().thenApply(state -> System.nanoTime())));
        }
        long first = Long.MAX_VALUE;
        try {
            for (Future<Long> each : stood) {
                first = Math.min(first, each.get());
            }
        } catch (InterruptedException e) {
            release(holder);
            throw e;
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
        synchronized (this) {
            if (!holders.isEmpty() && !clock.paused()) {
                clock.pause();
                stopped = System.nanoTime();
            }
            if (!counted.test(holder)) {
                stopped = null;
            }
        }
        timers.settle();
        return first;
    }

    /** Releases these holders; the VM resumes unless others remain. */
    void release(Object... some) {
        release(null, some);
    }

    /**
     * Releases holders and selects the vCPUs to run.
     *
     * @param vcpus the vCPUs that resume with the VM from now on; null to leave the selection
     *     unchanged
     */
    synchronized void release(@Nullable List<VcpuThread> vcpus, Object... some) {
        if (vcpus != null) {
            chosen = vcpus;
        }
        Arrays.asList(some).forEach(holders::remove);
        if (holders.isEmpty()) {
            if (stopped instanceof Long since && System.nanoTime() - since < MAX_STEP_NANOS) {
                clock.advanceTo(clock.nanos() + System.nanoTime() - since);
            }
            stopped = null;
            clock.resume();
            if (gpu != null) {
                gpu.release(this);
            }
            chosen.forEach(VcpuThread::resume);
        }
    }

    /** Whether one of them holds it. */
    synchronized boolean by(Object... some) {
        return Arrays.stream(some).anyMatch(holders::contains);
    }
}
