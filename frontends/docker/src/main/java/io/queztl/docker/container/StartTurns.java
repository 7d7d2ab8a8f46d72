package io.queztl.docker.container;

import io.queztl.docker.http.DockerException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Lets one request at a time start a container. As with Docker, a second one then finds it running,
 * and neither fails nor returns while it still boots. Thread-safe.
 */
final class StartTurns {
    private static final Duration LIMIT = Duration.ofMinutes(15);

    private final Set<String> starting = new HashSet<>();

    /** Waits for the container's other start; {@link #end} must follow. */
    synchronized void begin(String id) throws DockerException, InterruptedException {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (!starting.add(id)) {
            long left = end - System.nanoTime();
            if (left <= 0) {
                throw DockerException.conflict(
                        "cannot start container %s: another request is still starting it; see 'docker logs'."
                                .formatted(id));
            }
            TimeUnit.NANOSECONDS.timedWait(this, left);
        }
    }

    synchronized void end(String id) {
        starting.remove(id);
        notifyAll();
    }
}
