package io.queztl.daemon;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.docker.request.Limit;
import io.queztl.node.Vms;
import io.queztl.store.vm.LogReader;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.websocket.api.Callback;
import org.eclipse.jetty.websocket.api.Session;
import org.eclipse.jetty.websocket.server.ServerWebSocketContainer;

/**
 * {@code /v1/vms/{vm}/console}: a VM's terminal by WebSocket. Binary messages are what is printed
 * and typed; a text message tells the terminal's size as {@code {"rows":24,"columns":80}}.
 */
public final class ConsoleSocket implements Session.Listener.AutoDemanding {
    private static final String PROTOCOL = "queztl";

    /** As much as a few screens, for who comes later. */
    private static final int SHOWN_BYTES = 1 << 16;

    private static final int POLL_MILLIS = 20;
    private static final int NORMAL = 1000;
    private static final int REFUSED = 1008;

    /** A reason may have 123 bytes (RFC 6455, 5.5). */
    private static final int MAX_REASON = 120;

    private final String vm;
    private final ControlClient client;

    private ConsoleSocket(String vm, ControlClient client) {
        this.vm = vm;
        this.client = client;
    }

    static void addTo(Router router, Server server) {
        ServerWebSocketContainer container = ServerWebSocketContainer.ensure(server);
        container.setIdleTimeout(Duration.ZERO);
        container.setMaxBinaryMessageSize(Limit.WEBSOCKET_MESSAGE_BYTES.value());
        container.setMaxTextMessageSize(Limit.WEBSOCKET_MESSAGE_BYTES.value());
        router.add(
                "GET",
                "/v1/vms/{vm}/console",
                (exchange, path) -> {
                    String vm = path.getOrDefault("vm", "");
                    ControlClient client = Vms.of(Home.current()).connect(vm);
                    // Before, since the request may be complete when upgrade returns.
                    exchange.upgraded(true);
                    boolean upgraded =
                            container.upgrade(
                                    (request, response, callback) -> {
                                        if (request.hasSubProtocol(PROTOCOL)) {
                                            response.setAcceptedSubProtocol(PROTOCOL);
                                        }
                                        return new ConsoleSocket(vm, client);
                                    },
                                    exchange.request(),
                                    exchange.response(),
                                    exchange.callback());
                    if (!upgraded) {
                        exchange.upgraded(false);
                        client.close();
                        exchange.header("Upgrade", "websocket");
                        throw new Problem(426, "a console is a WebSocket.");
                    }
                });
    }

    @Override
    public void onWebSocketOpen(Session session) {
        Thread.ofVirtual().name("queztl-console-" + vm).start(() -> show(session));
    }

    private void show(Session session) {
        try (LogReader log = LogReader.of(vm, Home.current())) {
            if (log == null) {
                close(session, REFUSED, "the VM has its console where it was started");
                return;
            }
            log.tailBytes(SHOWN_BYTES);
            boolean _ = log.follow(new Output(session), POLL_MILLIS, session::isOpen);
            close(session, NORMAL, "the VM has ended");
        } catch (IOException e) {
            DebugLog.ended(ConsoleSocket.class, "a console", e);
            session.disconnect();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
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
                Void _ = sent.get();
            } catch (ExecutionException e) {
                throw new IOException(e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("the console is no longer wanted");
            }
        }
    }

    private static void close(Session session, int status, String reason) {
        session.close(
                status, reason.substring(0, Math.min(MAX_REASON, reason.length())), Callback.NOOP);
    }

    @Override
    public void onWebSocketBinary(ByteBuffer payload, Callback callback) {
        ask(new Operation.Input(StandardCharsets.ISO_8859_1.decode(payload).toString()));
        callback.succeed();
    }

    @Override
    public void onWebSocketText(String message) {
        try {
            if (Json.parse(message, Limit.JSON_VALUES.value()) instanceof Map<?, ?> size
                    && size.get("rows") instanceof Long rows
                    && size.get("columns") instanceof Long columns) {
                ask(new Operation.Resize(rows, columns));
            }
        } catch (Json.SyntaxException e) {
            DebugLog.ended(ConsoleSocket.class, "what a terminal says of its size", e);
        }
    }

    private synchronized void ask(Operation<Operation.Done> operation) {
        try {
            Operations.ask(client, operation);
        } catch (CommandException e) {
            DebugLog.ended(ConsoleSocket.class, "what is typed", e);
        }
    }

    @Override
    public void onWebSocketClose(int status, String reason, Callback callback) {
        client.close();
        callback.succeed();
    }
}
