package io.queztl.runner.pool;

import io.queztl.api.LaunchRequest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.runner.ExitStatus;
import io.queztl.runner.RunListener;
import io.queztl.runner.StartReport;
import io.queztl.runner.VmRunner;
import io.queztl.runner.console.BufferedOutput;
import io.queztl.runner.cpu.IdleMemory;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.VmLock;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * No VM yet, but a JVM that has run some, for any that is wanted. Most of a start is what a JVM
 * does for the first time.
 */
final class StandbyJvm implements Standby {
    /** With more of them the next start is not quicker. */
    private static final int REHEARSALS = 10;

    private final String program = FileIdentity.ofProgram();

    /**
     * Runs some.
     *
     * @param vm of ours, since this process keeps all that a later VM may need
     */
    StandbyJvm(VmSpec vm) throws IOException, InterruptedException {
        VmRunner.prepare();
        for (int i = 0; i < REHEARSALS; i++) {
            new VmRunner(Home.current(), vm, new BufferedOutput().streams(), RunListener.NONE)
                    .rehearsal()
                    .run(ending -> ExitStatus.OK);
        }
        IdleMemory.release(() -> {}, () -> {});
    }

    @Override
    public boolean suits(LaunchRequest wish) {
        return wish.kind().equals(PoolKey.any());
    }

    @Override
    public boolean isCurrent(LaunchRequest wish) throws IOException {
        return FileIdentity.ofProgram().equals(program);
    }

    @Override
    public VmRunner session(VmSpec spec, HostIo streams, @Nullable VmLock hold) {
        return new VmRunner(
                        Home.current(), spec, streams, new StartReport(new Progress(streams), hold))
                .persistent(hold);
    }

    @Override
    public void close() {
        // There is nothing but the process.
    }
}
