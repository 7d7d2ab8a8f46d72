package io.queztl.docker.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Both roles against each other. {@code BuildxTest} has them against Go's implementation. */
@Timeout(120)
class GrpcTest {
    private GrpcClient client;
    private final CountDownLatch interrupted = new CountDownLatch(1);
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private Pipe requests;
    private Pipe responses;

    @BeforeEach
    void connect() throws Exception {
        requests = Pipe.open();
        responses = Pipe.open();
        client =
                new GrpcClient(
                        Channels.newInputStream(responses.source()),
                        Channels.newOutputStream(requests.sink()));
        threads.submit(() -> {
            try (GrpcClient running = client) {
                running.run();
            }
            return null;
        });
        threads.submit(() -> {
            GrpcServer.run(
                    this::serve,
                    Channels.newInputStream(requests.source()),
                    Channels.newOutputStream(responses.sink()));
            return null;
        });
    }

    @AfterEach
    void disconnect() throws IOException {
        requests.sink().close();
        responses.sink().close();
        threads.close();
        requests.source().close();
        responses.source().close();
    }

    private void serve(IncomingCall call) throws IOException, InterruptedException {
        Message request = call.request();
        switch (call.method()) {
            case "test/echo" -> call.send(request.add(2, call.metadata("name")));
            case "test/wait" -> {
                try {
                    call.send(new Message());
                    new CountDownLatch(1).await();
                } finally {
                    interrupted.countDown();
                }
            }
            default -> throw new GrpcException(GrpcException.NOT_FOUND, "100% + \u00e4\n");
        }
    }

    @Test
    void largeMessageAndMetadata_arrive() throws IOException {
        byte[] bytes = new byte[3 << 20];
        new Random(1).nextBytes(bytes);
        String name = "a value";
        try (OutgoingCall call = client.call("test/echo", List.of(Map.entry("name", name)))) {
            call.send(new Message().add(1, bytes).add(3, -1).put(4, "key", "value"));
            Message answer = call.next();
            assertThat(answer.bytes(1)).isEqualTo(bytes);
            assertThat(answer.text(2)).isEqualTo(name);
            assertThat(answer.number(3)).isEqualTo(-1);
            assertThat(answer.map(4)).isEqualTo(Map.of("key", "value"));
            assertThat(call.receive()).isNull();
        }
    }

    @Test
    void failure_reachesTheClient() {
        assertThatThrownBy(() -> client.call("test/other", new Message()))
                .hasMessage("100% + \u00e4\n")
                .hasFieldOrPropertyWithValue("status", GrpcException.NOT_FOUND);
    }

    @Test
    void cancelledCall_interruptsOnlyItsHandler() throws Exception {
        try (OutgoingCall call = client.call("test/wait", List.of())) {
            call.send(new Message());
            call.next();
        }
        interrupted.await();
        assertThat(client.call("test/echo", new Message().add(1, 7)).number(1)).isEqualTo(7);
    }

    @Test
    void disconnect_interruptsHandlersAndFailsCalls() throws Exception {
        try (OutgoingCall call = client.call("test/wait", List.of())) {
            call.send(new Message());
            call.next();
            disconnect();
            interrupted.await();
            assertThatThrownBy(call::receive).isInstanceOf(GrpcException.class);
        }
    }
}
