package io.queztl.runner;

import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.store.vm.VmLock;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Creates the {@link VmRunner} of a request. A pool worker adds what it has prepared. */
@FunctionalInterface
public interface RunnerFactory {
    /**
     * Creates the runner.
     *
     * @param lock of a persistent VM, or null
     */
    VmRunner create(VmSpec spec, HostIo streams, RunListener listener, @Nullable VmLock lock)
            throws IOException;

    /** Returns the factory of a process that has prepared nothing. */
    static RunnerFactory of(Home home) {
        return (spec, streams, listener, lock) ->
                new VmRunner(home, spec, streams, listener).persistent(lock);
    }
}
