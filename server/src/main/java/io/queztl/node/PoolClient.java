package io.queztl.node;

import io.queztl.api.LaunchRequest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.ShutdownHook;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Terminal;
import io.queztl.runner.AotTraining;
import io.queztl.runner.ExitStatus;
import io.queztl.runner.pool.PoolWorker;
import io.queztl.store.pool.Pool;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Finds a process of a pool that can be the VM that is wanted, and gives it the command's streams:
 * {@link PoolWorker} says how.
 */
public final class PoolClient {
    /** As if it had been ended by SIGTERM. */
    private static final int GONE = 143;

    /** How long a process that is ended waits for the terminal to be put back. */
    private static final long LAST_SECONDS = 5;

    private PoolClient() {}

    /**
     * Runs a VM of a pool, if one waits that could be this one.
     *
     * @param health as {@code VmRunner#healthCheck} takes it
     * @return its exit status; empty if the VM is to be made
     */
    public static OptionalInt run(VmSpec spec, @Nullable HealthCheckSpec health, HostIo io) {
        if (!io.standard() || io.attached() || Launcher.isHere() || AotTraining.isRecording()) {
            return OptionalInt.empty();
        }
        try {
            // A job in the background has no terminal, and would give one away.
            if (io.terminal() == null && new Terminal(0).isTerminal()) {
                return OptionalInt.empty();
            }
            for (String kind : PoolKey.kinds(spec)) {
                try (DescriptorSocket there =
                        taken(new LaunchRequest(kind, spec, health, null, null))) {
                    if (there != null) {
                        return OptionalInt.of(await(there, io));
                    }
                }
            }
        } catch (IOException | CommandException e) {
            DebugLog.ended(PoolClient.class, "the search for a VM that waits", e);
        }
        return OptionalInt.empty();
    }

    /** Whether one waits that could be this one. */
    public static boolean waits(VmSpec spec) {
        try {
            for (String kind :
                    AotTraining.isRecording() ? List.<String>of() : PoolKey.kinds(spec)) {
                if (!Pool.ready(kind).isEmpty()) {
                    return true;
                }
            }
            return false;
        } catch (IOException | CommandException e) {
            DebugLog.ended(PoolClient.class, "the search for a VM that waits", e);
            return false;
        }
    }

    /**
     * Has a VM of a pool run in the background.
     *
     * @param log gets what it prints
     * @param vm the one that it is to be, if that is there already: what has run before needs
     *     another process than one with a new disk
     * @param health as {@code VmRunner#healthCheck} takes it
     * @return 0 once its guest has started, else the status with which it has ended; empty if the
     *     VM is to be started as usual
     */
    static OptionalInt start(
            VmSpec spec, Path log, @Nullable StoredVm vm, @Nullable HealthCheckSpec health) {
        try {
            String id = vm == null ? null : vm.id();
            for (String kind : PoolKey.kinds(spec)) {
                if (vm != null && vm.run() != null && !kind.equals(PoolKey.any())) {
                    continue;
                }
                try (DescriptorSocket there =
                        taken(new LaunchRequest(kind, spec, health, log.toString(), id))) {
                    if (there == null) {
                        continue;
                    }
                    OptionalInt status = LaunchRequest.status(there);
                    if (status.orElse(ExitStatus.OK) != ExitStatus.OK) {
                        // Until it ends it has the disk, with which the VM may be started again.
                        there.receive();
                    }
                    return status;
                }
            }
        } catch (IOException | CommandException e) {
            DebugLog.ended(PoolClient.class, "the search for a VM that waits", e);
        }
        return OptionalInt.empty();
    }

    /** The first process that takes this; null if none does. */
    private static @Nullable DescriptorSocket taken(LaunchRequest wish) throws IOException {
        byte[] bytes = wish.bytes();
        for (Path socket : Pool.ready(wish.kind())) {
            DescriptorSocket there = DescriptorSocket.connect(socket);
            if (there != null && takes(there, bytes)) {
                return there;
            }
            if (there != null) {
                there.close();
            }
        }
        return null;
    }

    private static boolean takes(DescriptorSocket there, byte[] wish) {
        try {
            there.send(wish, 0, 1, 2);
            DescriptorSocket.Message answer = there.receive();
            return answer != null
                    && answer.bytes().length == 1
                    && answer.bytes()[0] == PoolWorker.YES;
        } catch (IOException e) {
            // Another one was quicker.
            return false;
        }
    }

    private static int await(DescriptorSocket there, HostIo io) {
        CountDownLatch ended = new CountDownLatch(1);
        AtomicBoolean left = new AtomicBoolean();
        Runnable leave =
                () -> {
                    left.set(true);
                    there.endSending();
                    try {
                        ended.await(LAST_SECONDS, TimeUnit.SECONDS);
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                };
        try (ShutdownHook _ = ShutdownHook.add("queztl-shutdown", leave)) {
            OptionalInt status = LaunchRequest.status(there);
            if (status.isPresent()) {
                return status.getAsInt();
            }
            return left.get()
                    ? GONE
                    : io.fail(
                            ErrorCode.INTERNAL,
                            "the process with the VM has gone away; run it again.");
        } catch (IOException e) {
            throw new IllegalStateException(e);
        } finally {
            ended.countDown();
        }
    }
}
