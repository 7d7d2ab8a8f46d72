package io.queztl.api.control;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** The client of a {@link ControlServer}. */
public final class ControlClient implements AutoCloseable {
    /** White space to the server. It tells a broker that this client makes its own grants. */
    private static final byte[] GREETING = {'\r', '\t', '\r'};

    private final RuntimeFolder folder;
    private final String name;
    private final ControlConnection connection;
    private boolean silent;

    private ControlClient(RuntimeFolder folder, String name, ControlConnection connection) {
        this.folder = folder;
        this.name = name;
        this.connection = connection;
    }

    /**
     * Connects to a running VM.
     *
     * @throws CommandException if no VM of that name is running
     */
    public static ControlClient connect(RuntimeFolder folder, String name) {
        CommandException none =
                new CommandException(
                        ErrorCode.NOT_FOUND,
                        "no VM called '%s' is running; 'queztl ps' lists the running VMs."
                                .formatted(name));
        if (!RuntimeFolder.NAME.matcher(name).matches()) {
            throw none;
        }
        try {
            SocketChannel channel =
                    SocketChannel.open(UnixDomainSocketAddress.of(folder.socket(name)));
            greet(channel);
            return new ControlClient(folder, name, new ControlConnection(channel));
        } catch (IOException e) {
            throw none;
        }
    }

    private static void greet(SocketChannel channel) {
        try {
            channel.write(ByteBuffer.wrap(GREETING));
        } catch (IOException e) {
            // The first request finds that the VM has ended.
        }
    }

    /** Returns the connection, for commands that stream data after the answer. */
    public ControlConnection connection() {
        return connection;
    }

    /** Returns the VM's name. */
    String name() {
        return name;
    }

    /** Returns whether a request has timed out. */
    public boolean silent() {
        return silent;
    }

    /**
     * Sends a request and waits for its result.
     *
     * @param seconds the timeout, after which the connection is unusable
     * @throws CommandException if the VM refuses the request or does not answer
     */
    public JsonObject request(String command, Map<String, ?> arguments, int seconds) {
        Map<String, Object> request = new HashMap<>();
        request.put("command", command);
        request.put("arguments", arguments);
        String line;
        try (Grant _ = new Grant(folder, name, command, arguments)) {
            line =
                    within(
                            seconds,
                            () -> {
                                connection.writeLine(Json.write(request));
                                return connection.readLine();
                            });
        }
        if (line == null) {
            throw new CommandException(ErrorCode.NOT_FOUND, "VM '%s' has ended.".formatted(name));
        }
        String error;
        try {
            JsonObject answer = ControlConnection.message(line);
            if (!answer.members().containsKey("error")) {
                return answer.object("result");
            }
            error = answer.requiredText("error");
        } catch (ControlException | CommandException e) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "invalid answer from VM '%s': %s".formatted(name, e.getMessage()),
                    e);
        }
        throw new CommandException(ErrorCode.CONFLICT, error);
    }

    /**
     * Waits until the VM has ended, which closes the connection.
     *
     * @return false on timeout
     */
    public boolean awaitEnd(int seconds) {
        try {
            within(seconds, connection::readLine);
            return true;
        } catch (CommandException e) {
            return false;
        }
    }

    private interface Exchange {
        @Nullable String run() throws IOException;
    }

    /**
     * A blocking channel has no timeout, so the exchange runs on a thread that can be abandoned.
     */
    private @Nullable String within(int seconds, Exchange exchange) {
        CompletableFuture<@Nullable String> result = new CompletableFuture<>();
        Thread.ofPlatform()
                .daemon()
                .name("queztl-request")
                .start(() -> {
                    String line = null;
                    try {
                        line = exchange.run();
                    } catch (IOException e) {
                        // Treated as the end of the connection.
                    }
                    boolean unused = result.complete(line);
                });
        try {
            return result.get(seconds, TimeUnit.SECONDS);
        } catch (TimeoutException e) {
            silent = true;
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "VM '%s' has not answered for %d s; its process hangs or is stopped."
                            .formatted(name, seconds));
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    @Override
    public void close() {
        try {
            connection.close();
        } catch (IOException e) {
            // The connection is no longer needed.
        }
    }
}
