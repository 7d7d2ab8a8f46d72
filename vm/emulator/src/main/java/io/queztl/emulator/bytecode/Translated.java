package io.queztl.emulator.bytecode;

import io.queztl.emulator.instrumentation.Instrumentation;
import io.queztl.emulator.instrumentation.InvalidationReason;

/** What was made of guest code, and must go when that changes. */
public interface Translated {
    /** True until the code was written. */
    boolean valid();

    /** Makes all vCPUs leave, prevents new entries, and reports that to the instrumentation. */
    void invalidate(Instrumentation sight, InvalidationReason reason);
}
