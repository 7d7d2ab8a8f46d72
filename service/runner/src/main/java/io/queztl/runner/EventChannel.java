package io.queztl.runner;

import io.queztl.api.LaunchEvent;
import java.io.IOException;
import java.nio.file.Path;

/** The connection from a runner to its launcher: a pipe, or the socket of a pool worker. */
public interface EventChannel {
    /** Sends an event. */
    void send(LaunchEvent event) throws IOException;

    /**
     * Ends the connection while the VM runs on.
     *
     * @param log the VM's log, which replaces a standard stream that was the connection
     */
    void close(Path log) throws IOException;
}
