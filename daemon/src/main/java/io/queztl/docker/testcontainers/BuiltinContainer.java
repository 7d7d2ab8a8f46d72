package io.queztl.docker.testcontainers;

import java.io.Closeable;
import java.io.IOException;

/**
 * What the engine does in the place of one of Testcontainers' own containers: a port of this host.
 */
interface BuiltinContainer extends Closeable {
    /** Listens from now on. */
    void start() throws IOException;

    /** The port of 127.0.0.1; 0 before the start and after the end. */
    int port();

    /** Whether tests may need it. */
    default boolean runs() {
        return port() != 0;
    }

    @Override
    void close();
}
