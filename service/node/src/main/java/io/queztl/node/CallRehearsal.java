package io.queztl.node;

import io.queztl.api.VmDefinition;
import io.queztl.api.rpc.RpcClient;
import io.queztl.api.rpc.RpcConnection;
import io.queztl.api.rpc.RpcServer;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.linux.Log;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;

/**
 * Gets the classes of a call to the daemon into the AOT cache, whose training run has no daemon.
 */
public final class CallRehearsal {
    /** A service that returns its argument. */
    public interface Echo {
        /** Returns the argument, after a line of progress. */
        VmDefinition echo(VmDefinition vm, Consumer<String> progress);
    }

    private CallRehearsal() {}

    /** Calls a server in this process. */
    public static void run(Home home, VmDefinition vm) {
        Path socket =
                RuntimeFolder.of(home).path().resolve(".call" + ProcessHandle.current().pid());
        try (ServerSocketChannel listener =
                ServerSocketChannel.open(StandardProtocolFamily.UNIX)
                        .bind(UnixDomainSocketAddress.of(socket))) {
            RpcConnection near = RpcConnection.over(SocketChannel.open(listener.getLocalAddress()));
            Files.delete(socket);
            call(home, vm, near, RpcConnection.over(listener.accept()));
        } catch (IOException | CommandException e) {
            Log.debug(CallRehearsal.class, "the rehearsal of a call", e);
        }
    }

    private static void call(Home home, VmDefinition vm, RpcConnection near, RpcConnection far) {
        RpcServer server = new RpcServer(home);
        server.add(
                Echo.class,
                (sent, progress) -> {
                    progress.accept("");
                    return sent;
                });
        Thread.ofPlatform().daemon().start(() -> server.serve(far, () -> true));
        try (RpcClient client = new RpcClient(home, "this process", _ -> near)) {
            VmDefinition _ = client.proxy(Echo.class, Duration.ofMinutes(1)).echo(vm, _ -> {});
        }
    }
}
