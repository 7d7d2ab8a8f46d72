package io.queztl.runner.cpu;

import io.queztl.linux.Log;
import io.queztl.vmm.builder.VirtualMachine;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Warns of a guest that has locked up, and logs the state of its vCPUs. A guest can claim a lock-up
 * at will, so a run has one warning and a few states, and nothing of them is the guest's text.
 */
public final class LockupReport {
    /** The later ones show whether the vCPUs have moved. */
    private static final int MAX_STATES = 3;

    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(20);

    private final VirtualMachine vm;
    private final Consumer<String> warnings;

    // guarded by this
    private int states;
    private long lastAt;

    /** For one run of a VM. */
    public LockupReport(VirtualMachine vm, Consumer<String> warnings) {
        this.vm = vm;
        this.warnings = warnings;
    }

    /**
     * Reports in the background.
     *
     * @param kind such as "a soft lockup"
     */
    public synchronized void report(String kind) {
        long now = System.nanoTime();
        if (states == MAX_STATES || states > 0 && now - lastAt < INTERVAL_NANOS) {
            return;
        }
        lastAt = now;
        boolean first = states++ == 0;
        Thread.ofPlatform().daemon().name("queztl-lockup").start(() -> write(kind, first));
    }

    private void write(String kind, boolean first) {
        if (first) {
            warnings.accept(
                    "the guest has locked up: its kernel reports %s. If it does not recover, restart it,"
                                    .formatted(kind)
                            + " and report that with 'queztl doctor --report'.");
        }
        try {
            vm.describeVcpus().forEach(line -> Log.info(LockupReport.class, line));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
