package io.queztl.guests.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.ImageStore;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Ways through a SOCKS proxy, which here wants the password "b:c" and gives back what it gets. */
@Timeout(60)
class ProxyRelayTest {
    @TempDir Path folder = Path.of("");
    private ServerSocket proxy;
    private volatile int reason;
    private volatile String asked = "";

    @BeforeEach
    void open() throws IOException {
        proxy = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        Thread.ofVirtual()
                .start(() -> {
                    while (true) {
                        try (Socket client = proxy.accept()) {
                            serve(client);
                        } catch (IOException e) {
                            if (proxy.isClosed()) {
                                return;
                            }
                        }
                    }
                });
    }

    @AfterEach
    void close() throws IOException {
        proxy.close();
    }

    private static String text(DataInputStream in) throws IOException {
        return new String(in.readNBytes(in.readUnsignedByte()), StandardCharsets.UTF_8);
    }

    private void serve(Socket client) throws IOException {
        DataInputStream in = new DataInputStream(client.getInputStream());
        OutputStream out = client.getOutputStream();
        assertThat(in.readByte()).isEqualTo((byte) 5);
        if (!text(in).equals("\0\2")) {
            out.write(new byte[] {5, -1});
            return;
        }
        out.write(new byte[] {5, 2});
        assertThat(in.readByte()).isEqualTo((byte) 1);
        boolean right = text(in).equals("a") & text(in).equals("b:c");
        out.write(new byte[] {1, (byte) (right ? 0 : 1)});
        if (!right) {
            return;
        }
        assertThat(in.readNBytes(4)).containsExactly(5, 1, 0, 3);
        asked = text(in) + ":" + in.readUnsignedShort();
        out.write(new byte[] {5, (byte) reason, 0, 1, 0, 0, 0, 0, 0, 0});
        if (reason == 0) {
            in.transferTo(out);
        }
    }

    private String connect(ProxyRelay relay, String login, String sent) throws IOException {
        try (Socket socket = new Socket()) {
            socket.connect(relay.address());
            String head =
                    "CONNECT r.invalid:443 HTTP/1.1\r\nHost: x\r\nProxy-Authorization: %s\r\n\r\n%s"
                            .formatted(login, sent);
            socket.getOutputStream().write(head.getBytes(StandardCharsets.UTF_8));
            socket.shutdownOutput();
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    @Test
    void bytes_goThrough_forWhoHasTheLoginOnly() throws Exception {
        InetSocketAddress address = (InetSocketAddress) proxy.getLocalSocketAddress();
        try (ProxyRelay relay = new ProxyRelay(address, "a", "b:c")) {
            assertThat(connect(relay, relay.login(), "to and fro"))
                    .isEqualTo("HTTP/1.1 200 Connected\r\n\r\nto and fro");
            assertThat(asked).isEqualTo("r.invalid:443");
            asked = "";
            assertThat(connect(relay, "Basic x", "")).startsWith("HTTP/1.1 403 ");
            assertThat(asked).isEmpty();
        }
    }

    private void assertPull(String login, String sentence) {
        String value = "socks5://" + login + "127.0.0.1:" + proxy.getLocalPort();
        ImageStore store =
                new ImageStore(
                        new CacheFolder(folder),
                        new Home(Map.of("HOME", folder.toString(), "https_proxy", value)),
                        line -> {});
        assertThatThrownBy(() -> store.pull(ImageReference.parse("r.invalid/a")))
                .hasMessageContaining(sentence);
    }

    @Test
    void pull_asksTheProxy_whoseAnswersAreSentences() throws Exception {
        reason = 5;
        assertPull("a:b%3Ac@", "could not connect to r.invalid:443: connection refused");
        assertThat(asked).isEqualTo("r.invalid:443");
        assertPull("a:wrong@", "rejected the user name and password in https_proxy");
        assertPull("", "requires a user name and password; put them in https_proxy");
        proxy.close();
        assertPull(
                "",
                "the SOCKS proxy 127.0.0.1:%d cannot be reached".formatted(proxy.getLocalPort()));
    }
}
