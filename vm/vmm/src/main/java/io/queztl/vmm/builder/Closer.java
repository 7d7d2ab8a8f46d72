package io.queztl.vmm.builder;

import io.queztl.vmm.config.VmException;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Closes what was opened, last first, each exactly once; a failure of one does not keep the others
 * open. Not for several threads at once.
 */
public final class Closer implements AutoCloseable {
    private final Deque<AutoCloseable> open = new ArrayDeque<>();

    /** Takes over the closing of {@code resource}. */
    public <T extends AutoCloseable> T add(T resource) {
        open.push(resource);
        return resource;
    }

    /**
     * Closes everything.
     *
     * @throws VmException if the first failure is one
     * @throws IllegalStateException with the first failure, the later ones suppressed in it
     */
    @Override
    public void close() {
        RuntimeException failure = null;
        while (!open.isEmpty()) {
            try {
                open.pop().close();
            } catch (Exception e) {
                if (failure == null) {
                    failure =
                            e instanceof VmException told
                                    ? told
                                    : new IllegalStateException("closing failed", e);
                } else {
                    failure.addSuppressed(e);
                }
            }
        }
        if (failure != null) {
            throw failure;
        }
    }
}
