package io.queztl.runner.pool;

import io.queztl.api.LaunchRequest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import io.queztl.runner.RunListener;
import io.queztl.runner.VmRunner;
import io.queztl.runner.console.BufferedOutput;
import io.queztl.runner.cpu.IdleMemory;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.VmLock;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A JVM that has already run some VMs, and can run any other. Most of a start is work that a JVM
 * does only once.
 */
final class StandbyJvm implements Standby {
    /** More would not make the next start quicker. */
    private static final int REHEARSALS = 10;

    private final Home home;
    private final String program = FileIdentity.ofProgram();

    /**
     * Warms up.
     *
     * @param vm a trusted guest: this process keeps its privileges for the VM that follows
     */
    StandbyJvm(Home home, VmSpec vm) throws IOException, InterruptedException {
        this.home = home;
        VmRunner.prepare();
        for (int i = 0; i < REHEARSALS; i++) {
            new VmRunner(home, vm, new BufferedOutput().streams(), RunListener.NONE)
                    .purpose(VmRunner.Purpose.REHEARSAL)
                    .run(ending -> ExitStatus.OK);
        }
        IdleMemory.release(() -> {}, () -> {});
    }

    @Override
    public String key() {
        return PoolKey.any(home);
    }

    @Override
    public boolean isCurrent(LaunchRequest request) throws IOException {
        return FileIdentity.ofProgram().equals(program);
    }

    @Override
    public VmRunner create(
            VmSpec spec, HostIo streams, RunListener listener, @Nullable VmLock lock) {
        return new VmRunner(home, spec, streams, listener).persistent(lock);
    }

    @Override
    public void close() {
        // There is nothing but the process.
    }
}
