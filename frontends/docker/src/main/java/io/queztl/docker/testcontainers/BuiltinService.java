package io.queztl.docker.testcontainers;

import java.io.Closeable;
import java.io.IOException;

/**
 * A service of the engine that replaces a helper container. Those of Testcontainers listen on a
 * port of this host.
 */
interface BuiltinService extends Closeable {
    /** Starts listening. */
    void start() throws IOException;

    /** The port of 127.0.0.1; 0 before the start and after the end. */
    int port();

    /** Has it do nothing for its clients, or go on. */
    void pause(boolean paused);

    /** Whether it is listening. */
    default boolean runs() {
        return port() != 0;
    }

    @Override
    void close();
}
