package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.StreamRequest;
import io.queztl.api.VmInfo;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.json.Json;
import io.queztl.docker.request.Limit;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.websocket.api.Callback;
import org.eclipse.jetty.websocket.api.Session;
import org.eclipse.jetty.websocket.server.ServerWebSocketContainer;
import org.jspecify.annotations.Nullable;

/**
 * {@code /v1/vms/{vm}/console}: a VM's terminal by WebSocket. Binary messages carry output and
 * input; a text message sets the terminal's size as {@code {"rows":24,"columns":80}}. The same for
 * {@code /v1/vms/{vm}/screen}, whose binary messages carry RFB.
 */
public final class ConsoleSocket implements Session.Listener.AutoDemanding {
    private static final String PROTOCOL = "queztl";

    /** How much earlier output a new client receives: a few screens. */
    private static final int SHOWN_BYTES = 1 << 16;

    /** The most rows or columns of a terminal: 16 bits. */
    private static final int MAX_CELLS = 0xffff;

    private static final int NORMAL = 1000;
    private static final int REFUSED = 1008;

    /** A reason may have 123 bytes (RFC 6455, 5.5). */
    private static final int MAX_REASON = 120;

    private final String vm;

    /** Null for a foreground VM, whose console is the terminal that started it. */
    private final @Nullable VmStream console;

    private ConsoleSocket(String vm, @Nullable VmStream console) {
        this.vm = vm;
        this.console = console;
    }

    static void addTo(Router router, Node node, Server server) {
        ServerWebSocketContainer container = ServerWebSocketContainer.ensure(server);
        container.setIdleTimeout(Duration.ZERO);
        container.setMaxBinaryMessageSize(Limit.WEBSOCKET_MESSAGE_BYTES.value());
        container.setMaxTextMessageSize(Limit.WEBSOCKET_MESSAGE_BYTES.value());
        router.add(
                "GET",
                "/v1/vms/{vm}/console",
                exchange -> upgrade(exchange, open(node, exchange.path("vm")), container));
        router.add(
                "GET",
                "/v1/vms/{vm}/screen",
                exchange ->
                        upgrade(
                                exchange,
                                node.open(exchange.path("vm"), new StreamRequest.Screen()),
                                container));
    }

    private static void upgrade(
            Exchange exchange, @Nullable VmStream stream, ServerWebSocketContainer container)
            throws Problem, IOException {
        ConsoleSocket socket = new ConsoleSocket(exchange.path("vm"), stream);
        // Set first, since the request may be complete when upgrade returns.
        exchange.upgraded(true);
        boolean upgraded =
                container.upgrade(
                        (request, response, callback) -> {
                            if (request.hasSubProtocol(PROTOCOL)) {
                                response.setAcceptedSubProtocol(PROTOCOL);
                            }
                            return socket;
                        },
                        exchange.request(),
                        exchange.response(),
                        exchange.callback());
        if (!upgraded) {
            exchange.upgraded(false);
            socket.closeConsole();
            exchange.header("Upgrade", "websocket");
            throw new Problem(426, "the console needs a WebSocket; send an upgrade request.");
        }
    }

    /** A browser cannot read an error response, so a foreground VM is refused after the upgrade. */
    private static @Nullable VmStream open(Node node, String vm) throws IOException {
        try {
            return node.open(vm, new StreamRequest.Console(SHOWN_BYTES));
        } catch (CommandException e) {
            VmInfo info = node.find(vm);
            if (info == null || info.pid() == null) {
                throw e;
            }
            return null;
        }
    }

    @Override
    public void onWebSocketOpen(Session session) {
        Thread.ofVirtual().name("queztl-console-" + vm).start(() -> show(session));
    }

    private void show(Session session) {
        if (console == null) {
            close(
                    session,
                    REFUSED,
                    "the VM runs in the foreground; use the terminal that started it");
            return;
        }
        try {
            Output out = new Output(session);
            console.copyTo(out, out, session::isOpen);
            close(session, NORMAL, "the VM has ended");
        } catch (IOException e) {
            DebugLog.ended(ConsoleSocket.class, "a console", e);
            session.disconnect();
        } finally {
            closeConsole();
        }
    }

    /** Each write is a message, and returns when that is sent. */
    private static final class Output extends OutputStream {
        private final Session session;

        Output(Session session) {
            this.session = session;
        }

        @Override
        public void write(int b) throws IOException {
            write(new byte[] {(byte) b}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            CompletableFuture<Void> sent = new CompletableFuture<>();
            session.sendBinary(
                    ByteBuffer.wrap(bytes, offset, length),
                    Callback.from(() -> sent.complete(null), sent::completeExceptionally));
            try {
                sent.get();
            } catch (ExecutionException e) {
                throw new IOException(e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("interrupted while sending console output");
            }
        }
    }

    private static void close(Session session, int status, String reason) {
        session.close(
                status, reason.substring(0, Math.min(MAX_REASON, reason.length())), Callback.NOOP);
    }

    @Override
    public void onWebSocketBinary(ByteBuffer payload, Callback callback) {
        byte[] input = new byte[payload.remaining()];
        payload.get(input);
        try {
            if (console != null) {
                console.write(ExecFrames.INPUT, input, input.length);
            }
        } catch (IOException | CommandException e) {
            DebugLog.ended(ConsoleSocket.class, "console input", e);
        }
        callback.succeed();
    }

    @Override
    public void onWebSocketText(String message) {
        try {
            if (console != null
                    && Json.parse(message, Limit.JSON_VALUES.value()) instanceof Map<?, ?> size
                    && size.get("rows") instanceof Long rows
                    && size.get("columns") instanceof Long columns
                    && Math.min(rows, columns) >= 0
                    && Math.max(rows, columns) <= MAX_CELLS) {
                console.resize(rows.intValue(), columns.intValue());
            }
        } catch (Json.SyntaxException | IOException | CommandException e) {
            DebugLog.ended(ConsoleSocket.class, "a terminal resize", e);
        }
    }

    @Override
    public void onWebSocketClose(int status, String reason, Callback callback) {
        closeConsole();
        callback.succeed();
    }

    private void closeConsole() {
        try {
            if (console != null) {
                console.close();
            }
        } catch (IOException e) {
            DebugLog.ended(ConsoleSocket.class, "closing a console", e);
        }
    }
}
