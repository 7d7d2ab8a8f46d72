package io.queztl.node.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.devices.net.Subnet;
import io.queztl.store.network.NetworkPlan.Phase;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Receives what the link of commit bdf240bc sent. */
class ReleasedLinkTest extends LinkFixture {
    private static final Path RELEASE = Path.of("../../testing/e2e/fixtures/bdf240bc");

    @Test
    void claimAndPacket_reachAGuest() throws Exception {
        apply(1);
        FakeGuest guest = join(1, LAB, 2);
        MutualTls released = new MutualTls(keys.getFirst(), node(1).fingerprint()::equals);
        try (TlsConnection tls =
                released.connect(node(1).address().link(), Duration.ofMinutes(1))) {
            tls.out().write(Files.readAllBytes(RELEASE.resolve("link.bin")));
            assertThat(guest.text()).isEqualTo("hello");
            maintainUntil(() -> !guest.endpoint.lookUp("peer").isEmpty());
            assertThat(guest.endpoint.lookUp("peer")).containsExactly(Subnet.address("10.92.0.9"));
        }
    }

    @Test
    void groupReport_isReadAndWritten() throws Exception {
        ByteBuffer frame = ByteBuffer.wrap(Files.readAllBytes(RELEASE.resolve("group-report.bin")));
        Map<Long, Phase> members =
                Map.of(
                        1L,
                        Phase.STARTING,
                        2L,
                        Phase.SERVING,
                        3L,
                        Phase.DRAINING,
                        4L,
                        Phase.DRAINING);
        GroupReport report = new GroupReport(7, members, Set.of(4L));
        assertThat(GroupReport.isSupported(frame)).isTrue();
        assertThat(GroupReport.decode(frame)).isEqualTo(report);
        assertThat(report.encode()).isEqualTo(frame);
    }
}
