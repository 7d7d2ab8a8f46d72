package io.queztl.runner.pool;

import io.queztl.api.LaunchEvent;
import io.queztl.api.LaunchJson;
import io.queztl.api.LaunchRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.ProcessLog;
import io.queztl.base.process.Progress;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Log;
import io.queztl.linux.Terminal;
import io.queztl.runner.DetachedRun;
import io.queztl.runner.EventChannel;
import io.queztl.runner.ExitStatus;
import io.queztl.runner.Failures;
import io.queztl.runner.RunEnd;
import io.queztl.runner.RunListener;
import io.queztl.store.access.OwnerAudit;
import io.queztl.store.pool.Pool;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.volume.VolumeLocks;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A runner that waits on a socket, with a {@link Standby}, for the one request that it will run
 * ({@code docs/formats/launch.md}).
 *
 * <pre>
 *   client                                       worker
 *     ── LaunchRequest, or ForwardedArgv ──▶     compares it with what it has prepared
 *     ◀── accepted, or rejected ──               rejected: the client tries elsewhere
 *     ◀── LaunchEvents ──
 * </pre>
 *
 * <p>For a foreground run the client sends its standard streams, too, and each of the two processes
 * ends when the other does. A detached VM runs on alone, and writes to its log.
 */
public final class PoolWorker {
    private static final int STREAMS = 3;
    private static final int BACKLOG = 8;

    private final Home home;
    private final Standby standby;
    private final ArgumentParser parser;

    private PoolWorker(Home home, Standby standby, ArgumentParser parser) {
        this.home = home;
        this.standby = standby;
        this.parser = parser;
    }

    /** Parses the command lines that the native client forwards. */
    @FunctionalInterface
    public interface ArgumentParser {
        /**
         * Returns the VM of a foreground command that does not depend on the working directory;
         * null if the client has to start a JVM for it.
         */
        @Nullable VmSpec parse(String... arguments);
    }

    /**
     * Prepares what the pool is for, waits for a request, and runs its VM.
     *
     * @return the exit status for this process
     */
    public static int serve(Home home, Pool pool, ArgumentParser parser)
            throws IOException, InterruptedException {
        Terminal.leaveSession();
        ProcessLog.ofService(pool.log());
        if (!pool.join()) {
            return ExitStatus.OK;
        }
        // Once a guest runs, this process can start no other.
        OutputStream successor = pool.successor();
        VmSpec vm = pool.vm();
        try (VolumeLocks _ = VolumeLocks.acquire(vm, home, false);
                Standby standby =
                        vm.guest() instanceof Guest.Image
                                ? new StandbyVm(home, vm)
                                : new StandbyJvm(home, vm);
                DescriptorSocket listener = DescriptorSocket.listen(pool.socket(), BACKLOG)) {
            PoolWorker worker = new PoolWorker(home, standby, parser);
            while (true) {
                DescriptorSocket client = listener.accept();
                DescriptorSocket.Message message = receive(client);
                LaunchRequest request = message == null ? null : worker.match(client, message);
                if (message == null || request == null) {
                    client.close();
                    continue;
                }
                pool.leave();
                successor.write('\n');
                successor.close();
                if (!standby.isCurrent(request)) {
                    client.send(new byte[] {Pool.REJECTED});
                    return ExitStatus.OK;
                }
                client.send(new byte[] {Pool.ACCEPTED});
                Path log = request.log();
                return log == null
                        ? worker.runInForeground(client, message, request)
                        : worker.runDetached(client, request, log);
            }
        }
    }

    private static DescriptorSocket.@Nullable Message receive(DescriptorSocket client) {
        try {
            return client.receive();
        } catch (IOException e) {
            Log.debug(PoolWorker.class, "the connection to a client", e);
            return null;
        }
    }

    /** Returns the request if this worker can run it; else rejects it and closes its streams. */
    private @Nullable LaunchRequest match(
            DescriptorSocket client, DescriptorSocket.Message message) {
        try {
            LaunchRequest request =
                    ForwardedArgv.is(message.bytes())
                            ? parse(message.bytes())
                            : LaunchJson.readRequest(message.bytes(), home);
            if (request != null
                    && standby.key().equals(request.pool())
                    && message.descriptors().length == (request.log() == null ? STREAMS : 0)) {
                return request;
            }
            client.send(new byte[] {Pool.REJECTED});
        } catch (IOException | CommandException e) {
            Log.debug(PoolWorker.class, "an invalid request", e);
        }
        message.discard();
        return null;
    }

    private @Nullable LaunchRequest parse(byte[] message) {
        String[] arguments = ForwardedArgv.arguments(message, home);
        VmSpec spec = arguments == null ? null : parser.parse(arguments);
        return spec != null && PoolKey.kinds(home, spec).contains(standby.key())
                ? new LaunchRequest(
                        VmDefinition.of(spec), null, null, null, false, standby.key(), null, false)
                : null;
    }

    private int runInForeground(
            DescriptorSocket client, DescriptorSocket.Message message, LaunchRequest request) {
        for (int i = 0; i < STREAMS; i++) {
            DescriptorSocket.replace(i, message.descriptors()[i]);
        }
        Log.setDebug(request.debug());
        ProcessLog.ofCommand();
        exitWith(client);
        HostIo io = HostIo.ofProcess();
        VmDefinition vm = request.vm();
        if (ForwardedArgv.is(message.bytes())) {
            // Any other client has recorded it.
            OwnerAudit.ofCommand(home).foreground(vm.spec());
        }
        RunListener listener =
                request.quiet() ? RunListener.NONE : RunListener.of(new Progress(io));
        int status =
                io.checked(
                        Failures.guarded(
                                io,
                                () ->
                                        standby.create(vm.spec(), io, listener, null)
                                                .healthCheck(vm.effectiveHealth())
                                                .run(ending -> RunEnd.status(ending, io))));
        LaunchEvent.Exited exited =
                new LaunchEvent.Exited(status, io.terminal() != null || vm.spec().interactive());
        try {
            client.send(
                    ForwardedArgv.is(message.bytes())
                            ? ForwardedArgv.reply(exited)
                            : LaunchJson.write(exited));
        } catch (IOException e) {
            Log.debug(PoolWorker.class, "the connection to the client", e);
        }
        return status;
    }

    private int runDetached(DescriptorSocket client, LaunchRequest request, Path log)
            throws IOException {
        DescriptorSocket.replace(0, Path.of("/dev/null"));
        DescriptorSocket.replace(1, log);
        DescriptorSocket.replace(2, log);
        EventChannel channel =
                new EventChannel() {
                    @Override
                    public void send(LaunchEvent event) throws IOException {
                        client.send(LaunchJson.write(event));
                    }

                    @Override
                    public void close(Path current) {
                        client.close();
                    }
                };
        return DetachedRun.run(home, request, channel, standby);
    }

    private static void exitWith(DescriptorSocket client) {
        Thread.ofPlatform()
                .daemon()
                .name("queztl-client")
                .start(() -> {
                    try {
                        client.receive();
                    } catch (IOException e) {
                        // The client is gone either way.
                    }
                    System.exit(ExitStatus.TERMINATED);
                });
    }
}
