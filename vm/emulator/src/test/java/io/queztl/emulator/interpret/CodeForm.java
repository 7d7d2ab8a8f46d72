package io.queztl.emulator.interpret;

import io.queztl.emulator.machinecode.HostCode;
import org.junit.jupiter.api.Assumptions;

/** What a test turns guest code into before it runs. */
public enum CodeForm {
    /** Nothing: the interpreter runs it. */
    INTERPRETED,
    /** JVM bytecode. */
    BYTECODE,
    /** Machine code of the host. */
    HOST;

    /** Skips a test, and says why, where the host cannot run it. */
    public void assume() {
        boolean possible = this != HOST || HostCode.ifPossible(true) != null;
        String reason = "the host runs no machine code: no x86-64 CPU with AVX, or not allowed";
        if (!possible) {
            System.out.println("skipped: " + reason);
        }
        Assumptions.assumeTrue(possible, reason);
    }
}
