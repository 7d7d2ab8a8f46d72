package io.queztl.vmm.migration;

import java.io.IOException;

/**
 * Receives what the {@link SourceExtension} of the same name sends, on the receiver's thread. The
 * message of an exception that it throws reaches the user.
 */
public interface TargetExtension {
    /** Its name in the stream. */
    String name();

    /** Receives an untrusted message. */
    void receive(byte[] message) throws IOException;

    /**
     * All messages of a phase have arrived. For {@link ExtensionPhase#DOWNTIME} this is before the
     * final state is restored, and the time to make data durable. For {@link ExtensionPhase#GO} it
     * is after the hand-over is committed; an exception reverts that, and the source resumes.
     */
    default void end(ExtensionPhase phase, ExtensionOutput reply) throws IOException {}

    /** The guest has started here. */
    default void started() {}

    /** The guest will not run here. Called before the source learns of it. */
    default void aborted() {}
}
