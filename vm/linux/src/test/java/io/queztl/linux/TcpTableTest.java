package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import org.junit.jupiter.api.Test;

class TcpTableTest {
    @Test
    void peer_isOfThisUser_onlyWhileItIsConnected() throws IOException {
        InetAddress loopback = InetAddress.getLoopbackAddress();
        try (ServerSocket server = new ServerSocket(0, 1, loopback)) {
            Socket client = new Socket(loopback, server.getLocalPort());
            try (Socket accepted = server.accept()) {
                try (client) {
                    assertThat(TcpTable.isFromOwnUser(accepted)).isTrue();
                }
                assertThat(TcpTable.isFromOwnUser(accepted)).isFalse();
            }
        }
    }
}
