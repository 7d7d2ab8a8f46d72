package io.queztl.api.rpc;

import io.queztl.api.control.Follower;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.RecordJson;
import java.io.Closeable;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Calls the services of one {@link RpcServer}. A call has a connection to itself, and idle
 * connections are reused. Thread-safe.
 *
 * <p>A service is a public interface without overloads. Its default methods run in the client.
 * Parameters and results are what {@link RpcJson} can write; a parameter may also be a {@link
 * Consumer} or a {@link Follower}, which are called on the caller's thread, and a result may be a
 * {@link VmStream} or a further service.
 *
 * <p>A server that cannot be reached, or falls silent, causes a {@link CommandException} with
 * {@link ErrorCode#UNAVAILABLE}. A call itself may take any time. Calls are never repeated.
 */
public final class RpcClient implements Closeable {
    private static final int IDLE_CONNECTIONS = 4;

    private final String server;
    private final Connector connector;
    private final RecordJson json;
    private final Deque<ClientConnection> idle = new ConcurrentLinkedDeque<>();
    private volatile boolean closed;

    /** Opens connections to the server. */
    @FunctionalInterface
    public interface Connector {
        /** Connects within a time limit. */
        RpcConnection connect(Duration timeout) throws IOException, InterruptedException;
    }

    /** The cause of a failure that happened before the call was sent. */
    private static final class NotSentException extends IOException {
        private static final long serialVersionUID = 1L;

        NotSentException(IOException cause) {
            super(cause.getMessage(), cause);
        }
    }

    /**
     * Creates a client.
     *
     * @param server what error messages call the server, such as {@code node 'a'}
     */
    public RpcClient(Home home, String server, Connector connector) {
        this.server = server;
        this.connector = connector;
        json = RpcJson.of(home);
    }

    /**
     * Returns whether a call that failed with this exception has certainly not reached the server.
     */
    public static boolean wasNotSent(CommandException failure) {
        return failure.getCause() instanceof NotSentException;
    }

    /**
     * Returns a service.
     *
     * @param timeout how long the server may take to accept a call; afterwards it may be silent for
     *     that long beyond its interval between signs of life
     */
    public <T> T proxy(Class<T> service, Duration timeout) {
        InvocationHandler handler =
                (proxy, method, given) -> {
                    @Nullable Object[] arguments = given == null ? new Object[0] : given;
                    if (method.getDeclaringClass() == Object.class) {
                        return method.invoke(this, arguments);
                    }
                    if (RpcJson.isService(method.getReturnType())) {
                        return proxy(method.getReturnType(), timeout);
                    }
                    if (method.isDefault()) {
                        return InvocationHandler.invokeDefault(proxy, method, arguments);
                    }
                    return call(service, method, arguments, timeout);
                };
        return service.cast(
                Proxy.newProxyInstance(
                        service.getClassLoader(), new Class<?>[] {service}, handler));
    }

    private @Nullable Object call(
            Class<?> service, Method method, @Nullable Object[] arguments, Duration timeout)
            throws IOException, InterruptedException {
        try {
            ClientCall call =
                    new ClientCall(
                            server,
                            json,
                            method,
                            arguments,
                            timeout.plus(RpcServer.ALIVE_INTERVAL));
            return call.perform(service, acquire(timeout), this::release);
        } catch (NotSentException e) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "cannot reach %s: %s; check that its daemon is running."
                            .formatted(server, e.getMessage()),
                    e);
        } catch (InterruptedException e) {
            if (RpcServer.declares(method, InterruptedException.class)) {
                throw e;
            }
            Thread.currentThread().interrupt();
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "interrupted while waiting for %s.".formatted(server),
                    e);
        }
    }

    /** Returns a connection whose server has just answered a ping. */
    private ClientConnection acquire(Duration timeout)
            throws NotSentException, InterruptedException {
        while (true) {
            ClientConnection connection = idle.pollFirst();
            boolean reused = connection != null;
            try {
                if (connection == null) {
                    connection = new ClientConnection(connector.connect(timeout));
                }
                connection.ping(timeout);
                ClientConnection ready = connection;
                connection = null;
                return ready;
            } catch (IOException e) {
                if (!reused || e instanceof SocketTimeoutException) {
                    closeIdle();
                    throw new NotSentException(e);
                }
            } finally {
                if (connection != null) {
                    connection.close();
                }
            }
        }
    }

    private void release(ClientConnection connection) {
        if (closed || idle.size() >= IDLE_CONNECTIONS) {
            connection.close();
        } else {
            idle.addFirst(connection);
        }
    }

    private void closeIdle() {
        for (ClientConnection each = idle.poll(); each != null; each = idle.poll()) {
            each.close();
        }
    }

    /** Closes the idle connections. Calls in progress continue. */
    @Override
    public void close() {
        closed = true;
        closeIdle();
    }
}
