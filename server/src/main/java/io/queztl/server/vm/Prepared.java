package io.queztl.server.vm;

import io.queztl.server.detached.VmHold;
import io.queztl.server.process.HostIo;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** What a process of a pool has made ready before anybody wants it. */
interface Prepared extends AutoCloseable {
    /** Whether the VM that is wanted can come of it; if not, it goes on waiting for others. */
    boolean suits(PoolWish wish);

    /** Whether it still is what a new process would make ready, and can be that very VM. */
    boolean isCurrent(PoolWish wish) throws IOException;

    /**
     * Makes the VM's session.
     *
     * @param hold of a VM that is there also when it does not run, or null
     */
    Session session(VmSpec spec, HostIo streams, @Nullable VmHold hold) throws IOException;

    @Override
    void close();
}
