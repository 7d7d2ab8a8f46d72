package io.queztl.vmm.builder;

/** How the life of a VM ended. */
public sealed interface Outcome {
    /** The guest switched itself off: ACPI S5. */
    record PoweredOff() implements Outcome {}

    /** The guest asked for a reset: a reboot, or a kernel panic with {@code panic=-1}. */
    record Reset() implements Outcome {}

    /** The guest's kernel has panicked and has said so by pvpanic. */
    record Panicked() implements Outcome {}

    /** The guest did not pat its watchdog, which is to reset it. */
    record WatchdogExpired() implements Outcome {}

    /**
     * The guest could not continue: a triple fault.
     *
     * @param reason what happened, on which vCPU
     */
    record Crashed(String reason) implements Outcome {}

    /**
     * The guest wrote {@code v} to isa-debug-exit.
     *
     * @param status {@code (v << 1) | 1}, of which a process keeps the low eight bits
     */
    record DebugExit(int status) implements Outcome {}

    /** The VMM received a request to stop the VM. */
    record Stopped() implements Outcome {}

    /**
     * The VM was ended while the host had no space for the guest's writes, which are lost.
     *
     * @param reason an error message that names the disk, without a final full stop
     */
    record NoRoom(String reason) implements Outcome {}

    /**
     * The VM was ended because a disk's server refuses it, or did not answer in time.
     *
     * @param reason an error message that names the disk, without a final full stop
     */
    record DiskLost(String reason) implements Outcome {}

    /**
     * A distributed VM has lost one of its nodes, and with it a part of its memory.
     *
     * @param reason an error message that names the node, without a final full stop
     */
    record NodeLost(String reason) implements Outcome {}

    /** The VM runs in another process now, which has all of its state. */
    record Migrated() implements Outcome {}

    /**
     * A migration broke off during post-copy, when neither side had all of the guest's memory.
     *
     * @param reason an error message without a final full stop
     */
    record MigrationFailed(String reason) implements Outcome {}

    /**
     * The VMM itself cannot continue: an error in Queztl.
     *
     * @param reason what happened, for a bug report
     */
    record Failed(String reason) implements Outcome {}
}
