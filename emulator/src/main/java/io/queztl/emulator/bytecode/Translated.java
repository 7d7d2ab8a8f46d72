package io.queztl.emulator.bytecode;

import io.queztl.emulator.instrumentation.Instrumentation;
import io.queztl.emulator.instrumentation.InvalidationReason;

/** What was made of guest code, and must go when that changes. */
public interface Translated {
    /** True until the code was written. */
    boolean valid();

    /** Makes everybody leave and nobody enter, seen by those who look on. */
    void invalidate(Instrumentation sight, InvalidationReason reason);
}
