package io.queztl.machine.cpu;

import io.queztl.machine.irq.LocalApics;
import io.queztl.machine.memory.SecondStage;
import java.util.List;
import java.util.Map;

/** The CPUs of one VM, with what an accelerator keeps for all of them. */
public interface VmCpus extends AutoCloseable {
    /** In order of their index. */
    List<? extends Vcpu> vcpus();

    /** Their local APICs. */
    LocalApics apics();

    /**
     * Turns write tracking on or off for all vCPUs. When tracking begins, no page is {@link
     * SecondStage#DIRTY}.
     *
     * <p>This and {@link #gatherWrites} may be called while the vCPUs run, but not from a vCPU
     * thread. They return once each vCPU has finished its current instruction.
     */
    void watchWrites(boolean on);

    /**
     * Sets {@link SecondStage#DIRTY} for each page that a vCPU has written since the last call. A
     * reader of such a page must clear the bit before reading: a later write shows in the next call
     * or, if a device makes it, in the bit itself. Unwritten pages may be marked too; no written
     * page is missed.
     */
    void gatherWrites();

    /**
     * What the accelerator has counted, by section and name in the order in which it is to be
     * shown; durations are in seconds. Any thread may ask.
     */
    Map<String, Map<String, Number>> statistics();

    /** Gives back what the accelerator has for this VM; no vCPU runs any more. */
    @Override
    void close();
}
