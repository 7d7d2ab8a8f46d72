package io.queztl.server.vm;

import io.queztl.server.detached.VmHold;
import io.queztl.server.guest.FileIdentity;
import io.queztl.server.process.HostIo;
import io.queztl.server.process.Progress;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * No VM yet, but a JVM that has run some, for any that is wanted. Most of a start is what a JVM
 * does for the first time.
 */
final class PreparedJvm implements Prepared {
    /** With more of them the next start is not quicker. */
    private static final int REHEARSALS = 10;

    private final String program = FileIdentity.ofProgram();

    /**
     * Runs some.
     *
     * @param vm of ours, since this process keeps all that a later VM may need
     */
    PreparedJvm(VmSpec vm) throws IOException, InterruptedException {
        Session.prepare();
        for (int i = 0; i < REHEARSALS; i++) {
            new Session(vm, new LaterOutput().streams(), line -> {}).rehearse();
        }
        IdleMemory.giveBack(() -> {}, () -> {});
    }

    @Override
    public boolean suits(PoolWish wish) {
        return wish.kind().equals(PoolKinds.any());
    }

    @Override
    public boolean isCurrent(PoolWish wish) throws IOException {
        return FileIdentity.ofProgram().equals(program);
    }

    @Override
    public Session session(VmSpec spec, HostIo streams, @Nullable VmHold hold) {
        return new Session(spec, streams, new Progress(streams), hold);
    }

    @Override
    public void close() {
        // There is nothing but the process.
    }
}
