package io.queztl.machine.cpu;

import io.queztl.machine.irq.LocalApics;
import io.queztl.machine.memory.BarMapper;
import io.queztl.machine.memory.SecondStage;
import io.queztl.machine.node.Distribution;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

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
     * Lists the guest code that is worth translating before the VM runs on another host. Any thread
     * may call.
     *
     * @return two numbers for each block: its guest-physical address, and the linear address at
     *     which a translation began with it or else 0
     */
    default long[] hotCode() {
        return new long[0];
    }

    /**
     * Translates what {@link #hotCode} listed on another host. The list is an untrusted hint. No
     * vCPU may run or be restored during the call; guest memory may be written.
     */
    default void translateAhead(long[] hotCode) {}

    /**
     * Whether the state of a running vCPU or its local APIC can be read, however inconsistent it is
     * then. If not, the reader blocks until the vCPU leaves the guest, which may be never.
     */
    default boolean readableWhileRunning() {
        return false;
    }

    /** What maps the memory of host devices into the guest. */
    default BarMapper barMapper() {
        return BarMapper.NONE;
    }

    /** Whether the vCPUs wait for pages that are {@link SecondStage#ABSENT}. */
    default boolean fetchesAbsentPages() {
        return false;
    }

    /**
     * What the accelerator has counted, by section and name in the order in which it is to be
     * shown; durations are in seconds. Any thread may ask.
     */
    Map<String, Map<String, Number>> statistics();

    /**
     * Returns the CPU time of the living child processes that run guest code. Any thread may ask.
     */
    default long childCpuNanos() {
        return 0;
    }

    /** Returns the VM's other nodes; null if all of it is in this process. */
    default @Nullable Distribution distribution() {
        return null;
    }

    /** Gives back what the accelerator has for this VM; no vCPU runs any more. */
    @Override
    void close();
}
