package io.queztl.runner.pool;

import io.queztl.api.LaunchRequest;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Terminal;
import io.queztl.node.Launcher;
import io.queztl.node.VolumeUse;
import io.queztl.runner.ExitStatus;
import io.queztl.runner.VmRunner;
import io.queztl.store.pool.Pool;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * A process that waits with what a VM needs, and the {@code queztl run} that takes it. That one
 * sends what it wants and its standard streams; from then on the other process is what it would
 * have been itself, and tells its exit status:
 *
 * <pre>
 *   queztl run                     the process that waits
 *       ── LaunchRequest, streams 0 1 2 ──▶ compares what it has with what is wanted
 *       ◀── yes, or no ──              no: another one is tried, or the VM is made as usual
 *       ◀── exit status ──
 * </pre>
 *
 * <p>Whoever goes away first takes the other with him. In the background the status is 0 as soon as
 * the guest has the command, and the VM's process stays alone with a file for its output.
 */
public final class PoolWorker {
    public static final byte YES = 1;

    private static final byte NO = 0;
    private static final int STREAMS = 3;
    private static final int BACKLOG = 8;

    /** As if it had been ended by SIGTERM. */
    private static final int CLIENT_GONE = 143;

    private final Standby prepared;
    private final Runner runner;

    private PoolWorker(Standby prepared, Runner runner) {
        this.prepared = prepared;
        this.runner = runner;
    }

    /** What runs sessions as {@code queztl run} does. */
    public interface Runner {
        /**
         * The VM that a command line asks for, without a name for a file that belongs to a folder;
         * null if another process has to read it.
         */
        @Nullable VmSpec read(String... words);

        /** Runs a session to its end; its status. */
        int run(Callable<VmRunner> session, HostIo streams);

        /**
         * The same for a VM in the background that is there also when it does not run.
         *
         * @param sessions makes the session, with the streams of its command
         */
        int keep(StoredVm vm, HostIo streams, BiFunction<HostIo, VmLock, VmRunner> sessions);
    }

    /**
     * Makes ready what the pool is for, waits for who takes it, and runs the VM.
     *
     * @return the status of this process
     */
    public static int serve(Pool pool, Runner runner) throws IOException, InterruptedException {
        Terminal.leaveSession();
        if (!pool.join()) {
            return ExitStatus.OK;
        }
        // Once a guest runs, this process can start no other.
        OutputStream successor = pool.successor();
        VmSpec vm = pool.vm();
        try (VolumeUse.Locks _ = VolumeUse.lock(vm);
                Standby prepared =
                        vm.guest() instanceof Guest.Image ? new StandbyVm(vm) : new StandbyJvm(vm);
                DescriptorSocket listener = DescriptorSocket.listen(pool.socket(), BACKLOG)) {
            PoolWorker process = new PoolWorker(prepared, runner);
            while (true) {
                DescriptorSocket client = listener.accept();
                DescriptorSocket.Message message = message(client);
                LaunchRequest wish = message == null ? null : process.wish(client, message);
                if (message == null || wish == null) {
                    client.close();
                    continue;
                }
                pool.leave();
                successor.write('\n');
                successor.close();
                if (!prepared.isCurrent(wish)) {
                    client.send(new byte[] {NO});
                    return ExitStatus.OK;
                }
                client.send(new byte[] {YES});
                for (int i = 0; i < STREAMS; i++) {
                    DescriptorSocket.replace(i, message.descriptors()[i]);
                }
                return process.run(client, wish);
            }
        }
    }

    private static DescriptorSocket.@Nullable Message message(DescriptorSocket client) {
        try {
            return client.receive();
        } catch (IOException e) {
            DebugLog.ended(PoolWorker.class, "one that may have wanted a VM", e);
            return null;
        }
    }

    /** What a message wants that this process can do; null, and its streams are closed, if not. */
    private @Nullable LaunchRequest wish(
            DescriptorSocket client, DescriptorSocket.Message message) {
        try {
            if (message.descriptors().length == STREAMS) {
                LaunchRequest wish =
                        ForwardedArgv.is(message.bytes())
                                ? typed(message.bytes())
                                : LaunchRequest.of(message.bytes());
                if (wish != null && prepared.suits(wish)) {
                    return wish;
                }
                client.send(new byte[] {NO});
            }
        } catch (IOException | CommandException e) {
            DebugLog.ended(PoolWorker.class, "a wish that makes no sense", e);
        }
        message.discard();
        return null;
    }

    private @Nullable LaunchRequest typed(byte[] line) {
        String[] words = ForwardedArgv.words(line);
        VmSpec spec = words == null ? null : runner.read(words);
        if (spec == null) {
            return null;
        }
        for (String kind : PoolKey.kinds(spec)) {
            LaunchRequest wish = new LaunchRequest(kind, spec, null, null, null);
            if (prepared.suits(wish)) {
                return wish;
            }
        }
        return null;
    }

    private int run(DescriptorSocket client, LaunchRequest wish) throws IOException {
        VmSpec spec = wish.spec();
        String output = wish.output();
        StoredVm vm = wish.vm() == null ? null : VmStore.of(Home.current()).get(wish.vm());
        HostIo io;
        if (output == null) {
            watch(client);
            io = HostIo.ofProcess();
        } else {
            DescriptorSocket.replace(0, Path.of("/dev/null"));
            DescriptorSocket.replace(1, Path.of(output));
            DescriptorSocket.replace(2, Path.of(output));
            Launcher.replace(output, () -> tell(client, ExitStatus.OK, false));
            io = Launcher.streams(HostIo.ofProcess(), spec.interactive());
        }
        int status =
                vm == null
                        ? runner.run(
                                () -> prepared.session(spec, io, null).healthCheck(wish.health()),
                                io)
                        : runner.keep(vm, io, (streams, hold) -> kept(wish, streams, hold));
        tell(client, status, io.terminal() != null || spec.interactive());
        return status;
    }

    private VmRunner kept(LaunchRequest wish, HostIo streams, VmLock hold) {
        try {
            return prepared.session(wish.spec(), streams, hold).healthCheck(wish.health());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * @param reads whether this process may still take what others could read, until it has ended
     */
    private static void tell(DescriptorSocket client, int status, boolean reads) {
        try {
            client.send(LaunchRequest.answer(status, reads));
        } catch (IOException e) {
            DebugLog.ended(PoolWorker.class, "the process that wanted the VM", e);
        }
    }

    /** This process ends as that one does. */
    private static void watch(DescriptorSocket client) {
        Thread.ofPlatform()
                .daemon()
                .name("queztl-client")
                .start(() -> {
                    try {
                        client.receive();
                    } catch (IOException e) {
                        // As good as its end.
                    }
                    System.exit(CLIENT_GONE);
                });
    }
}
