package io.queztl.api.rpc;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Follower;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.ErrorDetail;
import io.queztl.base.json.FormatVersion;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.Log;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The server's side of one call, which runs on a thread of its own while the connection's thread
 * reads.
 */
final class ServerCall {
    private final RpcConnection connection;
    private final RecordJson json;
    private final BlockingQueue<Boolean> answers = new ArrayBlockingQueue<>(1);
    private volatile boolean answered;
    private volatile boolean abandoned;
    private volatile @Nullable Thread interruptible;
    private volatile @Nullable VmStream stream;

    ServerCall(RpcConnection connection, RecordJson json) {
        this.connection = connection;
        this.json = json;
    }

    void start(@Nullable Object request, Function<String, RpcServer.Service> services) {
        // Not a virtual thread: services block in system calls, such as file locks.
        Thread.ofPlatform().daemon().name("queztl-rpc-call").start(() -> run(request, services));
    }

    boolean isAnswered() {
        return answered;
    }

    private void run(@Nullable Object request, Function<String, RpcServer.Service> services) {
        Thread worker = Thread.currentThread();
        Thread.startVirtualThread(() -> showLife(worker));
        try {
            try {
                invoke(request instanceof Map<?, ?> members ? members : Map.of(), services);
            } catch (InvocationTargetException e) {
                fail(Objects.requireNonNullElse(e.getCause(), e));
            } catch (Exception e) {
                fail(e);
            }
        } catch (IOException e) {
            connection.close();
        }
    }

    private void showLife(Thread worker) {
        try {
            while (!worker.join(RpcServer.ALIVE_INTERVAL)) {
                connection.send(RpcConnection.ALIVE);
            }
        } catch (InterruptedException | IOException e) {
            connection.close();
        }
    }

    private void invoke(Map<?, ?> request, Function<String, RpcServer.Service> services)
            throws Exception {
        if (FormatVersion.refusal(request) instanceof String refusal) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "the daemon refuses the call: it %s.".formatted(refusal));
        }
        RpcServer.Service service = services.apply(String.valueOf(request.get("service")));
        Method method = method(service.type(), String.valueOf(request.get("method")));
        @Nullable Object[] arguments =
                arguments(
                        method,
                        request.get("arguments") instanceof List<?> list ? list : List.of());
        if (RpcServer.declares(method, InterruptedException.class)) {
            interruptible = Thread.currentThread();
        }
        if (abandoned) {
            return;
        }
        Object result = method.invoke(service.target().call(), arguments);
        interruptible = null;
        if (result instanceof VmStream opened) {
            relay(opened);
        } else {
            Object value = json.write(result, RpcJson.resultType(method, arguments));
            answered = true;
            connection.send(RpcConnection.RESULT, value);
        }
    }

    private static Method method(Class<?> service, String name) {
        for (Method method : service.getMethods()) {
            if (method.getName().equals(name)
                    && Modifier.isAbstract(method.getModifiers())
                    && !RpcJson.isService(method.getReturnType())) {
                return method;
            }
        }
        throw RpcServer.unknown(service.getSimpleName() + "." + name);
    }

    /** Arguments that an older client omits are null, which only a nullable parameter accepts. */
    private @Nullable Object[] arguments(Method method, List<?> values)
            throws RecordJson.ShapeException {
        @Nullable Object[] arguments = new @Nullable Object[method.getParameterCount()];
        for (int i = 0; i < arguments.length; i++) {
            Class<?> type = method.getParameterTypes()[i];
            Object value = i < values.size() ? values.get(i) : null;
            if (type == Consumer.class) {
                arguments[i] = callback(i, RpcJson.callbackType(method, i));
            } else if (type == Follower.class) {
                arguments[i] = (Follower) this::ask;
            } else if (value != null) {
                arguments[i] =
                        json.read(method.getGenericParameterTypes()[i], value, "argument " + i);
            } else if (!method.getAnnotatedParameterTypes()[i].isAnnotationPresent(
                    Nullable.class)) {
                throw CommandException.usage(
                        "invalid request: argument %d of '%s' is missing."
                                .formatted(i, method.getName()));
            }
        }
        return arguments;
    }

    private Consumer<Object> callback(int index, Type type) {
        return value -> {
            try {
                if (!answered) {
                    connection.send(
                            RpcConnection.CALLBACK, Arrays.asList(index, json.write(value, type)));
                }
            } catch (IOException e) {
                connection.close();
            }
        };
    }

    private boolean ask() throws IOException {
        if (abandoned) {
            return false;
        }
        connection.send(RpcConnection.ASK);
        try {
            return answers.take();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private void relay(VmStream opened) {
        stream = opened;
        try (opened) {
            if (abandoned) {
                return;
            }
            connection.send(RpcConnection.STREAM);
            String failure = null;
            try {
                for (ExecFrames.Frame frame = opened.read(); frame != null; frame = opened.read()) {
                    connection.send(frame.kind(), frame.data(), frame.data().length);
                }
            } catch (IOException e) {
                failure = String.valueOf(e.getMessage());
            }
            // The client closes the connection. Closing it here could discard the last frames.
            connection.send(RpcConnection.END, failure);
        } catch (IOException e) {
            connection.close();
        } finally {
            stream = null;
        }
    }

    /** Takes a frame that the client has sent during the call. */
    void receive(ExecFrames.Frame frame) throws IOException {
        VmStream open = stream;
        if (frame.kind() == RpcConnection.ANSWER) {
            answers.offer(Boolean.TRUE.equals(RpcConnection.json(frame)));
        } else if (open != null && frame.kind() < RpcConnection.CALL) {
            try {
                open.write(frame.kind(), frame.data(), frame.data().length);
            } catch (RuntimeException e) {
                fail(e);
            } catch (IOException e) {
                // The stream may still have frames for the client, such as an exit status.
                Log.debug(ServerCall.class, "the input of a stream", e);
            }
        }
    }

    private void fail(Throwable failure) throws IOException {
        ErrorCode code =
                switch (failure) {
                    case CommandException e -> e.code();
                    case VmException e ->
                            e.code() == VmException.Code.HOST
                                    ? ErrorCode.HOST_FAILURE
                                    : ErrorCode.INVALID_ARGUMENT;
                    case RecordJson.ShapeException _ -> ErrorCode.INVALID_ARGUMENT;
                    case IOException _, UncheckedIOException _ -> ErrorCode.HOST_FAILURE;
                    case InterruptedException _ -> ErrorCode.UNAVAILABLE;
                    default -> ErrorCode.INTERNAL;
                };
        if (code == ErrorCode.INTERNAL && !(failure instanceof CommandException)) {
            Thread thread = Thread.currentThread();
            thread.getUncaughtExceptionHandler().uncaughtException(thread, failure);
        }
        String message =
                failure instanceof CommandException || failure instanceof VmException
                        ? String.valueOf(failure.getMessage())
                        : "the daemon failed: %s.".formatted(failure);
        answered = true;
        Map<String, Object> error =
                new HashMap<>(Map.of("status", code.exitStatus(), "message", message));
        if (failure instanceof CommandException known
                && known.detail() instanceof ErrorDetail detail) {
            error.put("detail", detail.name());
        }
        connection.send(RpcConnection.ERROR, error);
    }

    /** Ends the call, as far as possible, because its client has left. */
    void abandon() {
        abandoned = true;
        answers.offer(false);
        if (interruptible instanceof Thread thread) {
            thread.interrupt();
        }
        if (stream instanceof VmStream open) {
            try {
                open.close();
            } catch (IOException e) {
                Log.debug(ServerCall.class, "a stream", e);
            }
        }
    }
}
