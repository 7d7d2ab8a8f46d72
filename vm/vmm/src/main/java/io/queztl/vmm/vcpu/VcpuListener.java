package io.queztl.vmm.vcpu;

import io.queztl.machine.cpu.Watchpoint;
import org.jspecify.annotations.Nullable;

/** What a vCPU thread tells the VM. Called on that thread; implementations must not wait for it. */
public interface VcpuListener {
    /** The vCPU shut down after a triple fault; it is paused now. */
    void tripleFault(int vcpu, String reason);

    /** The accelerator cannot continue; the vCPU is now paused. */
    void failed(int vcpu, String reason);

    /**
     * A breakpoint was hit, a single step done or watched data touched; the vCPU is paused now.
     *
     * @param touched what was watched, null if that was not the reason
     */
    void debugged(int vcpu, @Nullable Watchpoint touched);
}
