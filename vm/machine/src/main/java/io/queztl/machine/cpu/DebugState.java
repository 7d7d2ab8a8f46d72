package io.queztl.machine.cpu;

/** The breakpoints that the guest has set itself, and DR6 and DR7 (SDM volume 3, 18.2). */
public record DebugState(long dr0, long dr1, long dr2, long dr3, long dr6, long dr7) {}
