package io.queztl.vmm.migration;

import io.queztl.machine.cpu.Vcpu;
import io.queztl.vmm.vcpu.VcpuThread;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Slows a guest that writes faster than the migration copies, by making its vCPUs sleep. */
final class Throttle {
    /** The vCPUs sleep once in each period; a client of the guest sees no longer pause. */
    private static final long PERIOD_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final List<VcpuThread> vcpus;
    private volatile int percent;
    private volatile boolean stopped;

    Throttle(List<VcpuThread> vcpus) {
        this.vcpus = vcpus;
    }

    /** Sets the share of time in which the vCPUs sleep, which only ever rises. */
    void set(int share) {
        boolean first = percent == 0 && share != 0;
        percent = share;
        if (first) {
            Thread.ofPlatform().daemon().name("queztl-migration-throttle").start(this::run);
        }
    }

    /** Ends the throttling; a sleeping vCPU wakes with its next command, or within one period. */
    void stop() {
        stopped = true;
    }

    private void run() {
        while (!stopped) {
            long sleep = PERIOD_NANOS * percent / 100;
            long until = System.nanoTime() + sleep;
            List<Future<Integer>> asleep =
                    vcpus.stream().map(vcpu -> vcpu.call(cpu -> sleep(cpu, until))).toList();
            try {
                for (Future<Integer> each : asleep) {
                    each.get();
                }
            } catch (InterruptedException | ExecutionException | CancellationException e) {
                return; // The VM has ended.
            }
            LockSupport.parkNanos(PERIOD_NANOS - sleep);
        }
    }

    private int sleep(Vcpu cpu, long until) {
        for (long left; !stopped && (left = until - System.nanoTime()) > 0; ) {
            LockSupport.parkNanos(left);
        }
        return cpu.index();
    }
}
