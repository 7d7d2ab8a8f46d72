package io.queztl.api.rpc;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Follower;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.ErrorDetail;
import io.queztl.base.json.FormatVersion;
import io.queztl.base.json.RecordJson;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The client's side of one call. */
final class ClientCall {
    private final String server;
    private final RecordJson json;
    private final Method method;
    private final @Nullable Object[] arguments;
    private final Duration silence;

    ClientCall(
            String server,
            RecordJson json,
            Method method,
            @Nullable Object[] arguments,
            Duration silence) {
        this.server = server;
        this.json = json;
        this.method = method;
        this.arguments = arguments;
        this.silence = silence;
    }

    /**
     * Sends the call and serves its callbacks.
     *
     * @param release receives the connection if it can be used again
     * @throws IOException only that of a {@link Follower}
     */
    @Nullable Object perform(
            Class<?> service, ClientConnection client, Consumer<ClientConnection> release)
            throws IOException, InterruptedException {
        boolean owned = true;
        try {
            send(client, RpcConnection.CALL, request(service));
            while (true) {
                ExecFrames.Frame frame = next(client);
                switch (frame.kind()) {
                    case RpcConnection.CALLBACK -> callBack(value(frame));
                    case RpcConnection.ASK ->
                            send(client, RpcConnection.ANSWER, follower().wantsMore());
                    case RpcConnection.STREAM -> {
                        owned = false;
                        return new RemoteStream(client);
                    }
                    case RpcConnection.RESULT, RpcConnection.ERROR -> {
                        owned = false;
                        release.accept(client);
                        if (frame.kind() == RpcConnection.ERROR) {
                            throw error(frame);
                        }
                        return read(value(frame), RpcJson.resultType(method, arguments));
                    }
                    default -> {} // a sign of life
                }
            }
        } finally {
            if (owned) {
                client.close();
            }
        }
    }

    private Map<String, @Nullable Object> request(Class<?> service) {
        List<@Nullable Object> values = new ArrayList<>();
        Type[] types = method.getGenericParameterTypes();
        for (int i = 0; i < arguments.length; i++) {
            boolean local = arguments[i] instanceof Consumer || arguments[i] instanceof Follower;
            values.add(local ? null : json.write(arguments[i], types[i]));
        }
        return FormatVersion.first(
                Map.of(
                        "service",
                        service.getSimpleName(),
                        "method",
                        method.getName(),
                        "arguments",
                        values));
    }

    @SuppressWarnings("unchecked") // the value is read as the consumer's declared type
    private void callBack(@Nullable Object message) {
        if (message instanceof List<?> pair
                && pair.size() == 2
                && pair.getFirst() instanceof Long index
                && index >= 0
                && index < arguments.length
                && arguments[index.intValue()] instanceof Consumer<?> consumer) {
            ((Consumer<@Nullable Object>) consumer)
                    .accept(read(pair.get(1), RpcJson.callbackType(method, index.intValue())));
        }
    }

    private Follower follower() {
        for (Object argument : arguments) {
            if (argument instanceof Follower follower) {
                return follower;
            }
        }
        return () -> false;
    }

    private @Nullable Object read(@Nullable Object value, Type type) {
        try {
            return value == null ? null : json.read(type, value, "result");
        } catch (RecordJson.ShapeException e) {
            throw new CommandException(
                    ErrorCode.INTERNAL,
                    "invalid response from %s: %s.".formatted(server, e.getMessage()),
                    e);
        }
    }

    private CommandException error(ExecFrames.Frame frame) {
        Map<?, ?> members = value(frame) instanceof Map<?, ?> map ? map : Map.of();
        ErrorCode code =
                members.get("status") instanceof Long status
                        ? ErrorCode.ofExitStatus(status.intValue())
                        : ErrorCode.INTERNAL;
        return new CommandException(code, String.valueOf(members.get("message")))
                .with(ErrorDetail.named(members.get("detail")));
    }

    private void send(ClientConnection client, int kind, Object value) {
        try {
            client.connection.send(kind, value);
        } catch (IOException e) {
            throw lost(e);
        }
    }

    private ExecFrames.Frame next(ClientConnection client) throws InterruptedException {
        try {
            return client.next(silence);
        } catch (IOException e) {
            throw lost(e);
        }
    }

    private @Nullable Object value(ExecFrames.Frame frame) {
        try {
            return RpcConnection.json(frame);
        } catch (IOException e) {
            throw lost(e);
        }
    }

    private CommandException lost(IOException e) {
        return new CommandException(
                ErrorCode.UNAVAILABLE,
                "lost the connection to %s: %s; the request may have taken effect."
                        .formatted(server, e.getMessage()),
                e);
    }

    /**
     * A stream that the server relays. A broken connection is an IOException, unlike the stream's
     * end.
     */
    private final class RemoteStream implements VmStream {
        private final ClientConnection client;
        private boolean ended;

        RemoteStream(ClientConnection client) {
            this.client = client;
        }

        @Override
        public ExecFrames.@Nullable Frame read() throws IOException {
            try {
                while (!ended) {
                    ExecFrames.Frame frame = client.next(silence);
                    if (frame.kind() < RpcConnection.CALL) {
                        return frame;
                    }
                    if (frame.kind() == RpcConnection.ERROR) {
                        throw error(frame);
                    }
                    ended = frame.kind() == RpcConnection.END;
                    if (ended && RpcConnection.json(frame) instanceof String failure) {
                        throw new IOException(failure);
                    }
                }
                return null;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException();
            }
        }

        @Override
        public void write(int kind, byte[] bytes, int length) throws IOException {
            Objects.checkIndex(kind, RpcConnection.CALL);
            client.connection.send(kind, bytes, length);
        }

        @Override
        public void close() {
            client.close();
        }
    }
}
