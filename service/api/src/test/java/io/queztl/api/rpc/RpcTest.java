package io.queztl.api.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Follower;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.ErrorDetail;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A client and a server over a Unix socket. Public, because services are reached by reflection. */
public class RpcTest {
    private static final Home HOME = new Home(Map.of());

    @TempDir Path folder = Path.of("");
    private final RpcServer server = new RpcServer(HOME);
    private final List<RpcConnection> accepted = new CopyOnWriteArrayList<>();
    private final CountDownLatch interrupted = new CountDownLatch(1);
    private final RpcClient client = new RpcClient(HOME, "the test server", _ -> connect());
    private final Sample sample = client.proxy(Sample.class, Duration.ofMinutes(1));
    private volatile boolean trusted = true;
    private volatile boolean serving = true;

    /** A value with several kinds of components. */
    public record Value(Instant time, Set<String> names, double ratio, @Nullable Long count) {}

    /** One method for each kind of parameter and result. */
    public interface Sample {
        @Nullable Value echo(@Nullable Value value);

        void count(Consumer<Integer> listener, Follower follower) throws IOException;

        void block(Consumer<String> begun) throws InterruptedException;

        void refuse(String message);

        <R extends Record> R call(Operation<R> operation);

        VmStream stream(int frames, boolean broken);
    }

    private final class Implementation implements Sample {
        @Override
        public @Nullable Value echo(@Nullable Value value) {
            return value;
        }

        @Override
        public void count(Consumer<Integer> listener, Follower follower) throws IOException {
            int i = 0;
            do {
                listener.accept(i++);
            } while (follower.wantsMore());
        }

        @Override
        public void block(Consumer<String> begun) throws InterruptedException {
            try {
                begun.accept("begun");
                Thread.sleep(Duration.ofHours(1));
            } finally {
                interrupted.countDown();
            }
        }

        @Override
        public void refuse(String message) {
            throw new CommandException(ErrorCode.CONFLICT, message)
                    .with(ErrorDetail.MIGRATION_CANCELLED);
        }

        @Override
        public <R extends Record> R call(Operation<R> operation) {
            return operation
                    .result()
                    .cast(new Operation.ExecStarted(((Operation.Exec) operation).script()));
        }

        @Override
        public VmStream stream(int frames, boolean broken) {
            BlockingQueue<ExecFrames.Frame> echoes = new LinkedBlockingQueue<>();
            AtomicInteger left = new AtomicInteger(frames);
            return new VmStream() {
                @Override
                public ExecFrames.@Nullable Frame read() throws IOException {
                    try {
                        if (left.getAndDecrement() > 0) {
                            return echoes.take();
                        }
                    } catch (InterruptedException e) {
                        throw new InterruptedIOException();
                    }
                    if (broken) {
                        throw new IOException("it broke");
                    }
                    return null;
                }

                @Override
                public void write(int kind, byte[] bytes, int length) {
                    echoes.add(new ExecFrames.Frame(kind, Arrays.copyOf(bytes, length)));
                }

                @Override
                public void close() {}
            };
        }
    }

    private RpcConnection connect() throws IOException {
        UnixDomainSocketAddress address =
                UnixDomainSocketAddress.of(folder.resolve("s" + accepted.size()));
        try (ServerSocketChannel listener =
                ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(address)) {
            SocketChannel channel = SocketChannel.open(address);
            RpcConnection other = RpcConnection.over(listener.accept());
            accepted.add(other);
            if (serving) {
                Thread.ofPlatform().daemon().start(() -> server.serve(other, () -> trusted));
            }
            return RpcConnection.over(channel);
        }
    }

    @BeforeEach
    void addService() {
        server.add(Sample.class, new Implementation());
    }

    @AfterEach
    void close() {
        client.close();
        accepted.forEach(RpcConnection::close);
    }

    @Test
    void values_crossUnchangedOnOneConnection() {
        Value value =
                new Value(
                        Instant.parse("2026-01-02T03:04:05.6Z"),
                        Set.of("\"é\n", "\ud800"),
                        0.5,
                        null);
        assertThat(sample.echo(value)).isEqualTo(value);
        assertThat(sample.echo(null)).isNull();
        assertThat(sample.call(Operation.Exec.script("true")).session()).isEqualTo("true");
        assertThatThrownBy(() -> sample.refuse("no."))
                .isInstanceOfSatisfying(
                        CommandException.class,
                        e -> {
                            assertThat(e.code()).isEqualTo(ErrorCode.CONFLICT);
                            assertThat(e.detail()).isEqualTo(ErrorDetail.MIGRATION_CANCELLED);
                        })
                .hasMessage("no.");
        assertThat(accepted).hasSize(1);
    }

    @Test
    void callbacks_runInOrderUntilTheFollowerLeaves() throws Exception {
        List<Integer> seen = new ArrayList<>();
        sample.count(seen::add, () -> seen.size() < 3);
        assertThat(seen).containsExactly(0, 1, 2);
    }

    @Test
    void interruptedCaller_interruptsTheServer() throws Exception {
        assertThatThrownBy(() -> sample.block(_ -> Thread.currentThread().interrupt()))
                .isInstanceOf(InterruptedException.class);
        assertThat(interrupted.await(1, TimeUnit.MINUTES)).isTrue();
    }

    @Test
    void restartedServer_isReachedByANewConnection() {
        assertThat(sample.echo(null)).isNull();
        accepted.getFirst().close();
        assertThat(sample.echo(null)).isNull();
        assertThat(accepted).hasSize(2);
    }

    @Test
    void failureBeforeAndDuringACall_areToldApart() {
        assertThatThrownBy(() -> sample.block(_ -> accepted.getFirst().close()))
                .isInstanceOfSatisfying(
                        CommandException.class, e -> assertThat(RpcClient.wasNotSent(e)).isFalse())
                .hasMessageContaining("may have taken effect");
        serving = false;
        assertThatThrownBy(() -> client.proxy(Sample.class, Duration.ofMillis(50)).echo(null))
                .isInstanceOfSatisfying(
                        CommandException.class, e -> assertThat(RpcClient.wasNotSent(e)).isTrue());
    }

    @Test
    void stream_deliversAllFramesBeforeItsEndOrFailure() throws Exception {
        for (boolean broken : List.of(false, true)) {
            try (VmStream stream = sample.stream(1, broken)) {
                stream.write(3, new byte[] {7, 8}, 1);
                assertThat(Objects.requireNonNull(stream.read()).data()).containsExactly(7);
                if (broken) {
                    assertThatThrownBy(stream::read)
                            .isInstanceOf(IOException.class)
                            .hasMessage("it broke");
                } else {
                    assertThat(stream.read()).isNull();
                }
            }
        }
    }

    @Test
    void untrustedClient_reachesOnlyOpenServicesWithSmallRequests() {
        trusted = false;
        assertThatThrownBy(() -> sample.echo(null))
                .hasMessageContaining("does not know this node's certificate");
        server.addOpen(Sample.class, new Implementation());
        assertThat(sample.echo(null)).isNull();
        assertThatThrownBy(() -> sample.refuse("x".repeat(100_000)))
                .hasMessageContaining("lost the connection");
    }

    @Test
    void malformedCalls_areAnsweredWithErrors() throws Exception {
        try (ClientConnection raw = new ClientConnection(connect())) {
            for (Object call :
                    List.of(
                            "text",
                            Map.of(),
                            Map.of("service", "Sample", "method", "hashCode"),
                            Map.of("service", "Sample", "method", "refuse"),
                            Map.of(
                                    "service",
                                    "Sample",
                                    "method",
                                    "refuse",
                                    "arguments",
                                    List.of(1)))) {
                raw.connection.send(RpcConnection.CALL, call);
                int kind;
                do {
                    kind = raw.next(Duration.ofMinutes(1)).kind();
                } while (kind == RpcConnection.ALIVE);
                assertThat(kind).as("%s", call).isEqualTo(RpcConnection.ERROR);
            }
        }
    }
}
