package io.queztl.vmm.migration;

import java.io.IOException;

/**
 * Sends other data with a machine, to the {@link TargetExtension} of the same name. The message of
 * an exception that it throws reaches the user.
 */
public interface SourceExtension {
    /** Its name in the stream. */
    String name();

    /** Sends the messages of a phase, on the migration's thread. */
    void send(ExtensionPhase phase, ExtensionOutput out) throws IOException;

    /** How many bytes it would send in the downtime now; this counts for convergence. */
    default long pendingBytes() {
        return 0;
    }

    /** Receives a reply of the target, on another thread and before the next phase begins. */
    default void receive(byte[] reply) throws IOException {}

    /** The VM stays here. Called before it resumes, and also if it was never paused. */
    default void resumed() {}

    /** The guest runs at the target. Called before the VM ends here. */
    default void migrated() {}
}
