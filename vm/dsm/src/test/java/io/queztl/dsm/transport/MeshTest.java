package io.queztl.dsm.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.machine.time.VmClock;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.lang.foreign.MemorySegment;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class MeshTest {
    private static final MemorySegment PAGE = MemorySegment.ofArray(new byte[4096]);

    @Test
    void readersThatBothAnswerWithMuchData_doNotDeadlock() throws Exception {
        int requests = 5000;
        try (Loopback nodes = new Loopback(2)) {
            CountDownLatch answers = new CountDownLatch(2 * requests);
            for (Mesh mesh : nodes.meshes) {
                mesh.on(
                        FrameType.PAGE,
                        (from, frame) ->
                                mesh.send(from, FrameType.CONTENT, frame.number(), 0, PAGE));
                mesh.on(FrameType.CONTENT, (_, _) -> answers.countDown());
                for (int i = 0; i < requests; i++) {
                    mesh.append(1 - mesh.self(), FrameType.PAGE, i, 0, PAGE, 0, 0);
                }
            }
            nodes.meshes.forEach(Mesh::start);
            assertThat(answers.await(100, TimeUnit.SECONDS)).isTrue();
        }
    }

    @Test
    void slowClock_isNeverBehindWhatItsNodeHears() throws Exception {
        try (Loopback nodes = new Loopback(2)) {
            Calls fast = new Calls(nodes.meshes.get(0), (_, _, _) -> new byte[0]);
            var _ =
                    new Calls(
                            nodes.meshes.get(1),
                            (_, _, _) ->
                                    ByteBuffer.allocate(8)
                                            .putLong(nodes.clocks.get(1).nanos())
                                            .array());
            nodes.meshes.forEach(Mesh::start);
            for (int i = 0; i < 200; i++) {
                long before = nodes.clocks.get(0).nanos();
                long there = ByteBuffer.wrap(fast.call(1, 0, new byte[0])).getLong();
                assertThat(there).isBetween(before, nodes.clocks.get(0).nanos());
            }
        }
    }

    @Test
    void lostNode_failsCallsByName() throws Exception {
        try (Loopback nodes = new Loopback(2)) {
            Calls calls = new Calls(nodes.meshes.get(0), (_, _, _) -> new byte[0]);
            nodes.meshes.get(0).start();
            nodes.meshes.get(1).close();
            assertThatThrownBy(() -> calls.call(1, 0, new byte[0]))
                    .hasMessageStartingWith("node 'n1' has failed");
        }
    }

    @Test
    void secondFailure_doesNotOvertakeTheFirstListener() throws Exception {
        try (Loopback nodes = new Loopback(2)) {
            Mesh mesh = nodes.meshes.get(0);
            StringBuilder calls = new StringBuilder();
            mesh.onEnd(reason -> calls.append("waits: " + reason));
            mesh.onEnd(reason -> {
                mesh.fail("second");
                calls.append("outcome: " + reason + ", ");
            });

            mesh.fail("first");

            assertThat(calls).hasToString("outcome: first, waits: first");
        }
    }

    @Test
    void damagedFrame_endsTheVm() throws Exception {
        Socket[] ends = Loopback.sockets();
        try (Socket peer = ends[1];
                Mesh mesh =
                        new Mesh(
                                0,
                                List.of("a", "b"),
                                Map.of(1, Loopback.wire(ends[0])),
                                new VmClock())) {
            CompletableFuture<String> reason = new CompletableFuture<>();
            mesh.onEnd(reason::complete);
            mesh.start();
            peer.getOutputStream().write(new byte[FrameLayout.HEADER]);
            assertThat(reason.get())
                    .isEqualTo("node 'b' has failed: it has sent a frame with a wrong checksum");
        }
    }

    @Test
    void frameOfVersion1_isWrittenAndRead() throws Exception {
        String fixture = "dde47f910500020007000000000000000300000002000000e8030000000000006869";
        VmClock clock = new VmClock();
        clock.standAt(1000);
        ByteArrayOutputStream written = new ByteArrayOutputStream();
        Outbox outbox = new Outbox(written, clock);
        outbox.append(
                FrameType.CALL,
                7,
                0x2_0000_0003L,
                MemorySegment.ofArray(new byte[] {'h', 'i'}),
                0,
                2);
        outbox.flush();
        assertThat(HexFormat.of().formatHex(written.toByteArray())).isEqualTo(fixture);

        Frame frame = new Frame(new ByteArrayInputStream(HexFormat.of().parseHex(fixture)));
        assertThat(frame.next()).isEqualTo(34);
        assertThat(List.of(frame.type(), frame.number(), frame.word(), frame.time()))
                .containsExactly(FrameType.CALL, 7, 0x2_0000_0003L, 1000L);
        assertThat(frame.payload()).asString().isEqualTo("hi");
    }
}
