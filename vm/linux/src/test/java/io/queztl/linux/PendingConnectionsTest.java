package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.Socket;
import java.util.List;
import org.junit.jupiter.api.Test;

class PendingConnectionsTest {
    @Test
    void newcomer_displacesTheOldestStranger() throws IOException {
        PendingConnections pending = new PendingConnections(2);
        try (Socket member = new Socket();
                Socket oldest = new Socket();
                Socket other = new Socket();
                Socket newcomer = new Socket()) {
            pending.add(member);
            pending.remove(member);
            List.of(oldest, other, newcomer).forEach(pending::add);
            assertThat(List.of(member, oldest, other, newcomer))
                    .filteredOn(Socket::isClosed)
                    .containsExactly(oldest);
        }
    }
}
