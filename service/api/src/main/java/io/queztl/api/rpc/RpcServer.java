package io.queztl.api.rpc;

import io.queztl.api.control.ExecFrames;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.Log;
import java.io.IOException;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

/**
 * Serves the calls of {@link RpcClient}s. When a client leaves, a method that declares {@link
 * InterruptedException} is interrupted; others run to their end. Thread-safe.
 */
public final class RpcServer {
    /** How often a call in progress shows its client that the server is alive. */
    static final Duration ALIVE_INTERVAL = Duration.ofSeconds(1);

    /** The longest frame from a client that is not trusted. */
    private static final int MAX_UNTRUSTED_BYTES = 1 << 16;

    private final RecordJson json;
    private final int maxBytes;
    private final Map<String, Service> services = new ConcurrentHashMap<>();

    /**
     * A registered service.
     *
     * @param open whether clients that are not trusted may call it
     */
    record Service(Class<?> type, Callable<?> target, boolean open) {}

    /** Creates a server without services. */
    public RpcServer(Home home) {
        this(home, RpcConnection.MAX_BYTES);
    }

    /** Creates a server that takes no frame of more than {@code maxBytes}. */
    public RpcServer(Home home, int maxBytes) {
        this.maxBytes = maxBytes;
        json = RpcJson.of(home);
    }

    /**
     * Adds or replaces a service, and the further services that its methods return unless they
     * exist.
     */
    public <T> void add(Class<T> type, T implementation) {
        services.put(type.getSimpleName(), new Service(type, () -> implementation, false));
        for (Method method : type.getMethods()) {
            Class<?> further = method.getReturnType();
            if (RpcJson.isService(further)) {
                services.putIfAbsent(
                        further.getSimpleName(),
                        new Service(
                                further,
                                () ->
                                        method.invoke(
                                                service(type.getSimpleName(), true)
                                                        .target()
                                                        .call()),
                                false));
            }
        }
    }

    /** Adds a service that any client may call. It must authenticate its callers itself. */
    public <T> void addOpen(Class<T> type, T implementation) {
        services.put(type.getSimpleName(), new Service(type, () -> implementation, true));
    }

    /** Removes a service. */
    public void remove(Class<?> type) {
        services.remove(type.getSimpleName());
    }

    /**
     * Serves a connection until it ends, and closes it.
     *
     * @param trusted asked for each frame: whether the client may use services that are not open
     */
    public void serve(RpcConnection connection, BooleanSupplier trusted) {
        ServerCall call = null;
        try (connection) {
            while (true) {
                ExecFrames.Frame frame =
                        connection.read(trusted.getAsBoolean() ? maxBytes : MAX_UNTRUSTED_BYTES);
                if (frame.kind() == RpcConnection.PING) {
                    connection.send(RpcConnection.PING);
                } else if (frame.kind() == RpcConnection.CALL) {
                    if (call != null && !call.isAnswered()) {
                        return; // one call at a time
                    }
                    boolean allowed = trusted.getAsBoolean();
                    call = new ServerCall(connection, json);
                    call.start(RpcConnection.json(frame), name -> service(name, allowed));
                } else if (call != null) {
                    call.receive(frame);
                }
            }
        } catch (IOException e) {
            Log.debug(RpcServer.class, "a connection", e);
        } finally {
            if (call != null) {
                call.abandon();
            }
        }
    }

    private Service service(String name, boolean trusted) {
        Service service = services.get(name);
        if (!trusted && (service == null || !service.open())) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the other node does not know this node's certificate; join its cluster with 'queztl cluster join'.");
        }
        if (service == null) {
            throw unknown(name);
        }
        return service;
    }

    static CommandException unknown(String request) {
        return new CommandException(
                ErrorCode.UNAVAILABLE,
                "the daemon does not offer '%s': it is starting, is in no cluster, or runs an older Queztl."
                        .formatted(request));
    }

    static boolean declares(Method method, Class<? extends Exception> exception) {
        return Arrays.asList(method.getExceptionTypes()).contains(exception);
    }
}
