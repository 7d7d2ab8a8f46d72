package io.queztl.vmm.builder;

import io.queztl.linux.LinuxException;
import io.queztl.linux.OwnProcess;
import io.queztl.linux.Priority;
import io.queztl.linux.ProcessTree;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.time.TokenBucket;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.vcpu.VcpuThread;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a VM within its {@link Limits}, which may change at any moment, and within its {@link
 * Permit}. As a supplier, it tells whether the VM has that.
 */
final class Limiter implements BooleanSupplier {
    private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** A throttled vCPU handles no events while it sleeps. */
    private static final long LONGEST_REST_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private static final double USUAL_SHARES = 1024;

    final TokenBucket diskBytes = new TokenBucket();
    final TokenBucket diskOperations = new TokenBucket();
    final TokenBucket netOut = new TokenBucket();
    final TokenBucket netIn = new TokenBucket();

    private volatile Limits limits = Limits.NONE;
    private volatile @Nullable Permit permit;
    private boolean watched; // guarded by this

    void permit(Permit needed) {
        permit = needed;
    }

    @Override
    public boolean getAsBoolean() {
        Permit needed = permit;
        return needed == null || needed.holds();
    }

    /** Waits until the VM may write; false if it has ended without its permit. */
    boolean awaitPermit() {
        Permit needed = permit;
        return needed == null || needed.await();
    }

    Limits limits() {
        return limits;
    }

    /**
     * Sets them.
     *
     * @throws VmException if this user may not make the VM more urgent
     */
    synchronized void set(Limits now, List<VcpuThread> vcpus, VmCpus cpus) {
        if (now.cpuShares() != limits.cpuShares()) {
            weigh(now.cpuShares());
        }
        limits = now;
        diskBytes.rate(now.diskBytes());
        diskOperations.rate(now.diskOperations());
        netOut.rate(now.netBytes());
        netIn.rate(now.netBytes());
        if (now.cpuPercent() != 0 && !watched) {
            watched = true;
            Thread.ofPlatform().daemon().name("queztl-limits").start(() -> watch(vcpus, cpus));
        }
    }

    /** Linux gives a process 1.25 times the CPU for each step that its nice value is lower. */
    private static void weigh(long shares) {
        double steps = shares == 0 ? 0 : -Math.log(shares / USUAL_SHARES) / Math.log(1.25);
        try {
            Priority.nice(
                    Math.clamp(Math.round(steps), Priority.MOST_URGENT, Priority.LEAST_URGENT));
        } catch (LinuxException e) {
            throw new VmException(
                    VmException.Code.HOST,
                    "only root can raise a VM's CPU shares above their current value or above"
                            + " 1024.",
                    e);
        }
    }

    /** Lifts the I/O limits when the machine ends, so that no thread keeps waiting. */
    void end() {
        for (TokenBucket each : List.of(diskBytes, diskOperations, netOut, netIn)) {
            each.rate(0);
        }
    }

    /**
     * Throttles the vCPUs when the process exceeds its CPU share; time used by compilers and
     * devices also counts as the VM's.
     */
    private void watch(List<VcpuThread> vcpus, VmCpus cpus) {
        try {
            CpuBudget budget = new CpuBudget(System.nanoTime(), used(cpus));
            while (vcpus.stream().anyMatch(each -> each.state() != VcpuThread.State.FINISHED)) {
                long rest = budget.rest(System.nanoTime(), used(cpus), limits.cpuPercent());
                if (rest == 0) {
                    LockSupport.parkNanos(this, LOOK_NANOS);
                } else {
                    rest(vcpus, Math.min(rest, LONGEST_REST_NANOS));
                }
            }
        } catch (IOException e) {
            // A host without /proc: there is no limit.
        }
    }

    private static void rest(List<VcpuThread> vcpus, long nanos) {
        long until = System.nanoTime() + nanos;
        for (VcpuThread vcpu : vcpus) {
            vcpu.call(cpu -> {
                long left;
                while ((left = until - System.nanoTime()) > 0) {
                    LockSupport.parkNanos(left);
                }
                return cpu.index();
            });
        }
        LockSupport.parkNanos(nanos);
    }

    private static long used(VmCpus cpus) throws IOException {
        return ProcessTree.withReapedChildren(OwnProcess.pid()) + cpus.childCpuNanos();
    }
}
