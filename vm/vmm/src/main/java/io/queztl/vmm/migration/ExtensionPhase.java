package io.queztl.vmm.migration;

/** When the messages of an extension travel. The order is part of the stream's format. */
public enum ExtensionPhase {
    /** Before the target builds its machine. */
    SETUP,
    /** In each round of pre-copy, of which there is at least one. */
    ROUND,
    /** While vCPUs and devices are paused, before the state is taken. */
    DOWNTIME,
    /** With GO, after the source has committed the hand-over. */
    GO
}
