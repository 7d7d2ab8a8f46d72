package io.queztl.store.backup;

import java.io.IOException;

/** Called often by long work, to show that it advances and to learn that it is cancelled. */
@FunctionalInterface
public interface Pulse {
    /** Throws if the work is to end. */
    void beat() throws IOException;

    /** Is called instead while the work only waits. */
    default void idle() throws IOException {
        beat();
    }
}
