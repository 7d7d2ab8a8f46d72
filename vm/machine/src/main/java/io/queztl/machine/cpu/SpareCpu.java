package io.queztl.machine.cpu;

/**
 * Makes processors that run single instructions for another accelerator, which has no way to run
 * them itself. It gives one the state of its own vCPU, has it run with {@link Vcpu#singleStep}, and
 * takes the state back.
 */
@FunctionalInterface
public interface SpareCpu {
    /**
     * Creates a spare vCPU, which receives no interrupts.
     *
     * @param vm the VM whose memory and devices it accesses, concurrently with the other vCPUs
     * @param index of the vCPU that it assists
     */
    Vcpu make(VmParameters vm, int index);
}
