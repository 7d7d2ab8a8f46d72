package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.access.AccessService;
import io.queztl.api.access.Role;
import io.queztl.api.appliance.ApplianceService;
import io.queztl.api.cluster.FailoverService;
import io.queztl.api.rpc.MessagePipe;
import io.queztl.api.rpc.RpcServer;
import io.queztl.api.task.TaskService;
import io.queztl.base.files.Home;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Objects;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.websocket.api.Callback;
import org.eclipse.jetty.websocket.api.Session;
import org.eclipse.jetty.websocket.server.ServerWebSocketContainer;
import org.jspecify.annotations.Nullable;

/** {@code /v1/rpc}: the calls of a remote command line, by WebSocket. */
public final class RpcSocket implements Session.Listener {
    private static final int MAX_FRAME_BYTES = 2 << 20;

    /** A call shows life each second, so this ends only clients that are gone or do not read. */
    private static final Duration IDLE = Duration.ofHours(1);

    private final RpcServer server;
    private volatile @Nullable MessagePipe pipe;

    private RpcSocket(RpcServer server) {
        this.server = server;
    }

    static void addTo(
            Router router,
            Server jetty,
            Home home,
            AccessService access,
            FailoverService failovers,
            ApplianceService systems,
            TaskRoutes tasks) {
        ServerWebSocketContainer container = ServerWebSocketContainer.ensure(jetty);
        router.add(
                Role.VIEWER,
                "GET",
                "/v1/rpc",
                exchange -> {
                    RpcServer server = new RpcServer(home, MAX_FRAME_BYTES);
                    server.add(Node.class, exchange.node());
                    server.add(AccessService.class, exchange.guarded(AccessService.class, access));
                    server.add(
                            FailoverService.class,
                            exchange.guarded(FailoverService.class, failovers));
                    server.add(
                            ApplianceService.class,
                            exchange.guarded(ApplianceService.class, systems));
                    server.add(TaskService.class, tasks.service(exchange.caller()));
                    SocketRoutes.upgrade(container, exchange, new RpcSocket(server));
                });
    }

    @Override
    public void onWebSocketOpen(Session session) {
        session.setIdleTimeout(IDLE);
        MessagePipe opened =
                new MessagePipe(
                        bytes -> Callback.Completable.with(sent -> session.sendBinary(bytes, sent)),
                        session::demand);
        pipe = opened;
        Thread.ofVirtual()
                .name("queztl-remote")
                .start(() -> server.serve(opened.connection(session::disconnect), () -> true));
    }

    @Override
    public void onWebSocketBinary(ByteBuffer payload, Callback callback) {
        Objects.requireNonNull(pipe).receive(payload);
        callback.succeed();
    }

    @Override
    public void onWebSocketError(Throwable cause) {
        end();
    }

    @Override
    public void onWebSocketClose(int status, String reason, Callback callback) {
        end();
        callback.succeed();
    }

    private void end() {
        if (pipe instanceof MessagePipe open) {
            open.end();
        }
    }
}
