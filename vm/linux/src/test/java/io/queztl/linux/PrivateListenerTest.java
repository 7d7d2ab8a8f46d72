package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PrivateListenerTest {
    /** As {@code docker rm} does for a list of containers. */
    @Test
    void clientsThatDoNotWait_andComeAtOnce_areAllLetIn(@TempDir Path folder) throws IOException {
        try (PrivateListener listener = PrivateListener.open(folder.resolve("socket"))) {
            for (int n = 0; n < 100; n++) {
                try (SocketChannel client = SocketChannel.open(StandardProtocolFamily.UNIX)) {
                    client.configureBlocking(false);
                    assertThat(client.connect(UnixDomainSocketAddress.of(listener.path())))
                            .isTrue();
                }
            }
        }
    }
}
