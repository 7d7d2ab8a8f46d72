package io.queztl.node;

import io.queztl.api.LaunchEvent;
import io.queztl.api.LaunchJson;
import io.queztl.api.LaunchRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.QueztlProgram;
import io.queztl.base.process.ShutdownHook;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Log;
import io.queztl.linux.Terminal;
import io.queztl.store.pool.Pool;
import io.queztl.store.pool.PoolKey;
import java.io.IOException;
import java.nio.file.Path;
import java.util.OptionalInt;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** Offers a {@link LaunchRequest} to the workers of the pools that can run its VM. */
public final class PoolClient {
    /** The exit status of a process that SIGTERM has ended. */
    private static final int TERMINATED = 143;

    /** How long a client that is being terminated waits for the worker to end its guest. */
    private static final long LAST_SECONDS = Operation.HostShutdown.GRACE_SECONDS + 15;

    private final Home home;

    /** A client of the pools of {@code home}. */
    public PoolClient(Home home) {
        this.home = home;
    }

    /**
     * Runs a VM in a pool worker, with the standard streams of this process.
     *
     * @param quiet the worker prints warnings, but not the steps of the start
     * @return its exit status; empty if no worker accepts it
     */
    public OptionalInt runInForeground(VmDefinition vm, boolean quiet, HostIo io) {
        // A background job has no terminal, and must not give the shell's away.
        if (!io.standard()
                || io.attached()
                || io.terminal() == null && new Terminal(0).isTerminal()) {
            return OptionalInt.empty();
        }
        try (DescriptorSocket worker = offer(LaunchRequest.foreground(vm, quiet), true)) {
            return worker == null ? OptionalInt.empty() : OptionalInt.of(await(worker, io));
        }
    }

    /**
     * Returns the connection to the first worker that accepts the request; null if none does.
     *
     * @param pristine the VM needs nothing but its image, so a booted guest can become it
     */
    @Nullable DescriptorSocket offer(LaunchRequest request, boolean pristine) {
        if (QueztlProgram.isTraining() || !Pool.any(home)) {
            return null;
        }
        try {
            for (String key : PoolKey.kinds(home, request.vm().spec())) {
                if (pristine || key.equals(PoolKey.any(home))) {
                    DescriptorSocket worker = offerTo(key, request);
                    if (worker != null) {
                        Log.debugf(PoolClient.class, "a worker of a pool runs the VM");
                        return worker;
                    }
                }
            }
            Log.debugf(PoolClient.class, "no pool has a ready worker for this VM");
        } catch (IOException | CommandException e) {
            Log.debug(PoolClient.class, "the search for a pool worker", e);
        }
        return null;
    }

    private @Nullable DescriptorSocket offerTo(String key, LaunchRequest request)
            throws IOException {
        int[] streams = request.log() == null ? new int[] {0, 1, 2} : new int[0];
        for (Path socket : Pool.ready(home, key)) {
            byte[] bytes = LaunchJson.write(request.toPool(key), home);
            DescriptorSocket worker = DescriptorSocket.connect(socket);
            if (worker != null) {
                if (accepts(worker, bytes, streams)) {
                    return worker;
                }
                worker.close();
            }
        }
        return null;
    }

    private static boolean accepts(DescriptorSocket worker, byte[] request, int... streams) {
        try {
            worker.send(request, streams);
            DescriptorSocket.Message reply = worker.receive();
            return reply != null && reply.bytes().length == 1 && reply.bytes()[0] == Pool.ACCEPTED;
        } catch (IOException e) {
            return false; // another client was quicker
        }
    }

    private static int await(DescriptorSocket worker, HostIo io) {
        CountDownLatch ended = new CountDownLatch(1);
        AtomicBoolean terminating = new AtomicBoolean();
        Runnable terminate =
                () -> {
                    terminating.set(true);
                    worker.endSending();
                    try {
                        ended.await(LAST_SECONDS, TimeUnit.SECONDS);
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                };
        try (ShutdownHook _ = ShutdownHook.add("queztl-shutdown", terminate)) {
            DescriptorSocket.Message reply = worker.receive();
            if (reply != null
                    && LaunchJson.readEvent(reply.bytes()) instanceof LaunchEvent.Exited exited) {
                if (exited.reading()) {
                    worker.receive(); // until it has ended, it could take the shell's input
                }
                return exited.status();
            }
        } catch (IOException e) {
            Log.debug(PoolClient.class, "the connection to a pool worker", e);
        } finally {
            ended.countDown();
        }
        return terminating.get()
                ? TERMINATED
                : io.fail(
                        ErrorCode.INTERNAL, "the process with the VM has gone away; run it again.");
    }
}
