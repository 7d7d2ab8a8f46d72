package io.queztl.daemon;

import io.queztl.api.StreamRequest;
import io.queztl.api.VmInfo;
import io.queztl.api.access.Role;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.api.request.Limit;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.websocket.server.ServerWebSocketContainer;

/** The routes that become a {@link ConsoleSocket}: a VM's console, its screen, and a shell. */
final class SocketRoutes {
    private static final String PROTOCOL = "queztl";

    /** How much earlier output a new client of a console receives: a few screens. */
    private static final int SHOWN_BYTES = 1 << 16;

    private final ServerWebSocketContainer container;

    private SocketRoutes(ServerWebSocketContainer container) {
        this.container = container;
    }

    static void addTo(Router router, Server server) {
        ServerWebSocketContainer container = ServerWebSocketContainer.ensure(server);
        container.setIdleTimeout(Duration.ZERO);
        container.setMaxBinaryMessageSize(Limit.WEBSOCKET_MESSAGE_BYTES.value());
        container.setMaxTextMessageSize(Limit.WEBSOCKET_MESSAGE_BYTES.value());
        SocketRoutes all = new SocketRoutes(container);
        router.add(Role.OPERATOR, "GET", "/v1/vms/{vm}/console", all::console);
        router.add(Role.OPERATOR, "GET", "/v1/vms/{vm}/screen", all::screen);
        router.add(Role.OPERATOR, "GET", "/v1/vms/{vm}/shell", all::shell);
    }

    private void console(Exchange exchange) throws Problem, IOException {
        String vm = exchange.path("vm");
        ConsoleSocket socket;
        try {
            socket =
                    new ConsoleSocket(
                            exchange.node().open(vm, new StreamRequest.Console(SHOWN_BYTES)));
        } catch (CommandException e) {
            VmInfo info = exchange.node().find(vm);
            if (e.code() == ErrorCode.DENIED || info == null || info.pid() == null) {
                throw e;
            }
            socket = new ConsoleSocket(SocketRoutes::refuseForeground);
        }
        upgrade(exchange, socket);
    }

    private static VmStream refuseForeground() {
        throw new CommandException(
                ErrorCode.CONFLICT,
                "the VM runs in the foreground; use the terminal that started it");
    }

    private void screen(Exchange exchange) throws Problem, IOException {
        VmStream screen = exchange.node().open(exchange.path("vm"), new StreamRequest.Screen());
        upgrade(exchange, new ConsoleSocket(screen));
    }

    private void shell(Exchange exchange) throws Problem, IOException {
        String vm = exchange.node().get(exchange.path("vm")).key();
        String command = exchange.query("command");
        String user = exchange.query("user");
        Operation.Exec program =
                new Operation.Exec(
                        command == null || command.isBlank()
                                ? Operation.Exec.SHELL
                                : List.of("sh", "-c", command),
                        null,
                        List.of("TERM=xterm"),
                        null,
                        user == null || user.isEmpty() ? null : user,
                        (long) exchange.number("rows", 24, ConsoleSocket.MAX_CELLS),
                        (long) exchange.number("columns", 80, ConsoleSocket.MAX_CELLS),
                        false,
                        false);
        upgrade(exchange, new ConsoleSocket(() -> exchange.node().openExec(vm, program)));
    }

    private void upgrade(Exchange exchange, ConsoleSocket socket) throws Problem {
        try {
            upgrade(container, exchange, socket);
        } catch (Problem e) {
            socket.closeConsole();
            throw e;
        }
    }

    /** Makes the connection a WebSocket with a listener. */
    static void upgrade(ServerWebSocketContainer container, Exchange exchange, Object socket)
            throws Problem {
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
            exchange.header("Upgrade", "websocket");
            throw new Problem(426, "this route needs a WebSocket; send an upgrade request.");
        }
    }
}
