package io.queztl.devices.net.migration;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.net.EndpointState;
import io.queztl.devices.net.PublishedPort;
import io.queztl.devices.net.VmConnection;
import io.queztl.devices.net.user.GuestAddressing;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Reads and writes an interface as commit bdf240bc encoded it for a migration. */
class ReleasedNetworkTest {
    private static final Path RELEASE = Path.of("../../testing/e2e/fixtures/bdf240bc");
    private static final AnchorAddress SOURCE =
            new AnchorAddress("192.0.2.7", 7001, "key", "machine");

    @Test
    void offer_keepsItsMeaning() throws IOException {
        byte[] bytes = Files.readAllBytes(RELEASE.resolve("network-offer.bin"));
        NetworkOffer offer = Messages.decode(bytes, NetworkOffer::read);
        assertThat(offer.source()).isEqualTo(SOURCE);
        assertThat(offer.earlier()).extracting(AnchorAddress::port).containsExactly(7002);
        assertThat(offer.addressing())
                .isEqualTo(
                        new GuestAddressing(
                                "10.0.2.0/24",
                                1,
                                2,
                                3,
                                4,
                                true,
                                List.of("10.1.0.0/16"),
                                false,
                                Map.of(12, 13)));
        assertThat(offer.ports())
                .containsExactly(
                        new PublishedPort(true, new InetSocketAddress("127.0.0.1", 8053), 53));
        assertThat(Messages.encode(offer::write)).isEqualTo(bytes);
    }

    @Test
    void pausedInterface_keepsItsMeaning() throws IOException {
        byte[] bytes = Files.readAllBytes(RELEASE.resolve("network-paused.bin"));
        PausedInterface paused = Messages.decode(bytes, PausedInterface::read);
        AnchoredFlows flows = paused.anchors().getFirst();
        assertThat(flows).isEqualTo(new AnchoredFlows(SOURCE, 14, 15, flows.flows()));
        assertThat(flows.flows().values()).containsExactly(16L);
        EndpointState endpoint = paused.networks().getFirst().endpoint();
        assertThat(endpoint.links()).isEqualTo(Map.of("db", "postgres"));
        assertThat(endpoint.open()).containsExactly(new VmConnection(6, 7, 8));
        assertThat(endpoint.lost()).containsExactly(new VmConnection(9, 10, 11));
        assertThat(Messages.encode(paused::write)).isEqualTo(bytes);
    }
}
