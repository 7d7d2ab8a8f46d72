package io.queztl.node;

import java.io.IOException;

/** Makes sure that a {@link Supervisor} is running when a VM has a restart policy. */
@FunctionalInterface
public interface Supervision {
    /** For a process that runs a supervisor itself. */
    Supervision NONE = () -> {};

    /** Starts a supervisor unless one is running. */
    void ensure() throws IOException, InterruptedException;
}
