package io.queztl.runner.pool;

import io.queztl.api.LaunchRequest;
import io.queztl.runner.RunnerFactory;
import java.io.IOException;

/** What a pool worker has prepared before a request arrives. It creates one runner. */
interface Standby extends RunnerFactory, AutoCloseable {
    /** Returns the key of the pool. The worker rejects requests for other pools, and waits on. */
    String key();

    /** Whether a new worker would prepare the same, and it can become the requested VM. */
    boolean isCurrent(LaunchRequest request) throws IOException;

    @Override
    void close();
}
