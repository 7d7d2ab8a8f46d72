package io.queztl.runner.pool;

import io.queztl.api.LaunchRequest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.process.HostIo;
import io.queztl.runner.VmRunner;
import io.queztl.store.vm.VmLock;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** What a process of a pool has made ready before anybody wants it. */
interface Standby extends AutoCloseable {
    /** Whether the VM that is wanted can come of it; if not, it goes on waiting for others. */
    boolean suits(LaunchRequest wish);

    /** Whether it still is what a new process would make ready, and can be that very VM. */
    boolean isCurrent(LaunchRequest wish) throws IOException;

    /**
     * Makes the VM's session.
     *
     * @param hold of a VM that is there also when it does not run, or null
     */
    VmRunner session(VmSpec spec, HostIo streams, @Nullable VmLock hold) throws IOException;

    @Override
    void close();
}
