package io.queztl.dsm;

import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.Watchpoint;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Represents another node's vCPU on the first node. That vCPU runs while a thread is in {@link
 * #run}, so the machine pauses, saves and restores it like one of its own.
 */
final class RemoteVcpu implements Vcpu {
    private static final VcpuExit KICKED = new VcpuExit.Kicked();

    private final NodeCore core;
    private final int node;
    private final int index;

    // Guarded by this.
    private boolean kicked;
    private @Nullable String crash;

    RemoteVcpu(NodeCore core, int node, int index) {
        this.core = core;
        this.node = node;
        this.index = index;
    }

    @Override
    public int index() {
        return index;
    }

    @Override
    public VcpuExit run() {
        if (takeExit() instanceof VcpuExit exit) {
            return exit;
        }
        try {
            core.call(node, Request.RUN, index, Request.NOTHING);
            VcpuExit exit = awaitExit();
            core.call(node, Request.PAUSE, index, Request.NOTHING);
            return exit;
        } catch (IOException e) {
            core.mesh.fail(String.valueOf(e.getMessage()));
            return new VcpuExit.Failure(String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return new VcpuExit.Failure("its thread was interrupted");
        }
    }

    private synchronized @Nullable VcpuExit takeExit() {
        VcpuExit exit = crash != null ? new VcpuExit.Shutdown(crash) : kicked ? KICKED : null;
        crash = null;
        kicked = false;
        return exit;
    }

    private synchronized VcpuExit awaitExit() throws InterruptedException {
        while (true) {
            if (takeExit() instanceof VcpuExit exit) {
                return exit;
            }
            wait();
        }
    }

    @Override
    public synchronized void kick() {
        kicked = true;
        notifyAll();
    }

    synchronized void crashed(String reason) {
        crash = reason;
        notifyAll();
    }

    /** It halts on its own node, within {@link #run}. */
    @Override
    public boolean hasWork() {
        return true;
    }

    @Override
    public CpuState state() {
        return Request.decode(
                CpuState.class, core.require(node, Request.GET_CPU, index, Request.NOTHING));
    }

    @Override
    public void restore(CpuState state) {
        core.require(node, Request.SET_CPU, index, Request.encode(state));
    }

    @Override
    public long translate(long linear) {
        throw noDebugger();
    }

    @Override
    public void breakpoints(long[] addresses) {
        throw noDebugger();
    }

    @Override
    public void watchpoints(List<Watchpoint> watchpoints) {
        throw noDebugger();
    }

    @Override
    public void singleStep(boolean on) {
        throw noDebugger();
    }

    private static UnsupportedOperationException noDebugger() {
        return new UnsupportedOperationException("a distributed VM cannot be debugged");
    }
}
