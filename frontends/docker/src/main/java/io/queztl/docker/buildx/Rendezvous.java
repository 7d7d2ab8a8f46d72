package io.queztl.docker.buildx;

import io.queztl.docker.grpc.GrpcException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Things by their ids. A client sends its calls at once, so one may name what another brings. */
final class Rendezvous<T> {
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private final String kind;
    private final Map<String, T> present = new HashMap<>();

    /**
     * @param kind what messages call a thing
     */
    Rendezvous(String kind) {
        this.kind = kind;
    }

    synchronized void add(String id, T thing) throws GrpcException {
        if (present.putIfAbsent(id, thing) != null) {
            throw new GrpcException(
                    GrpcException.UNKNOWN, "the %s '%s' exists already".formatted(kind, id));
        }
        notifyAll();
    }

    synchronized void remove(String id) {
        present.remove(id);
    }

    synchronized T await(String id) throws GrpcException, InterruptedException {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        T thing = present.get(id);
        for (; thing == null; thing = present.get(id)) {
            long left = deadline - System.nanoTime();
            if (left <= 0) {
                throw new GrpcException(
                        GrpcException.NOT_FOUND, "no such %s: %s".formatted(kind, id));
            }
            TimeUnit.NANOSECONDS.timedWait(this, left);
        }
        return thing;
    }
}
