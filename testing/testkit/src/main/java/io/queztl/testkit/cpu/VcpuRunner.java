package io.queztl.testkit.cpu;

import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VcpuExit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** A thread that runs a vCPU as a VMM does, until it is closed or the guest cannot continue. */
public final class VcpuRunner implements AutoCloseable {
    private final Vcpu vcpu;
    private final Thread thread;
    private volatile boolean closed;
    private volatile @Nullable VcpuExit end;

    /** Starts the vCPU. */
    public VcpuRunner(Vcpu vcpu) {
        this.vcpu = vcpu;
        thread = Thread.ofPlatform().daemon().name("vcpu-" + vcpu.index()).start(this::loop);
    }

    private void loop() {
        while (!closed) {
            VcpuExit exit = vcpu.run();
            if (exit instanceof VcpuExit.Halted) {
                while (!closed && !vcpu.hasWork()) {
                    LockSupport.park(this);
                }
            } else if (!(exit instanceof VcpuExit.Kicked)) {
                end = exit;
                return;
            }
        }
    }

    /** Returns why the guest could not continue, or null. */
    public @Nullable VcpuExit end() {
        return end;
    }

    /** Stops the vCPU between two instructions; returns once it has stopped. */
    @Override
    public void close() {
        closed = true;
        while (thread.isAlive()) {
            vcpu.kick();
            LockSupport.unpark(thread);
            try {
                thread.join(100);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return;
            }
        }
    }
}
