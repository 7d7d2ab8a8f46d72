package io.queztl.vmm.builder;

import io.queztl.machine.cpu.Watchpoint;
import io.queztl.vmm.vcpu.VcpuListener;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Ends the VM when a vCPU cannot continue, and notifies the debugger of debug stops. */
final class VcpuEvents implements VcpuListener {
    private final Board board;

    /** The debugger that attached last. */
    private volatile BiConsumer<Integer, @Nullable Watchpoint> debugger = (vcpu, touched) -> {};

    VcpuEvents(Board board) {
        this.board = board;
    }

    void debugger(BiConsumer<Integer, @Nullable Watchpoint> listener) {
        debugger = listener;
    }

    @Override
    public void tripleFault(int vcpu, String reason) {
        // A PC resets itself then, and some kernels rely on that.
        board.reset(new Outcome.Crashed("vCPU %d: %s".formatted(vcpu, reason)));
    }

    @Override
    public void failed(int vcpu, String reason) {
        board.end(new Outcome.Failed("vCPU %d: %s".formatted(vcpu, reason)));
    }

    @Override
    public void debugged(int vcpu, @Nullable Watchpoint touched) {
        debugger.accept(vcpu, touched);
    }
}
