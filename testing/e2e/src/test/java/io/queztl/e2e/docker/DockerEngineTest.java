package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.RawHttp;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What the engine does for Docker's clients without a VM. */
@Timeout(900)
class DockerEngineTest extends DockerFixture {
    @Test
    void compressedArchive_isLoaded() throws Exception {
        useOwnImage();
        Path saved = folder.resolve("image.tar");
        Path compressed = folder.resolve("image.tar.gz");
        done("save", "-o", saved.toString(), image);
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(compressed))) {
            Files.copy(saved, out);
        }
        done("rmi", image);
        assertThat(done("load", "-i", compressed.toString())).contains("Loaded image: " + image);
    }

    @Test
    void sshServerOfTestcontainers_startsOnTheModulePath() throws Exception {
        done(
                "create",
                "--name=way",
                "-e",
                "PASSWORD=x",
                "--label=org.testcontainers.sessionId=0123456789abcdef",
                "testcontainers/sshd:1.3.0");
        done("start", "way");
        int port =
                Integer.parseInt(
                        done("inspect", "way")
                                .replaceFirst("(?s).*\"HostPort\": \"(\\d+)\".*", "$1"));
        try (SocketChannel client =
                RawHttp.open(new InetSocketAddress("127.0.0.1", port), "SSH-2.0-x\r\n")) {
            assertThat(RawHttp.readUntil(client, "hmac-sha1"))
                    .startsWith("SSH-2.0-")
                    .contains("diffie-hellman-group14-sha1");
        }
    }
}
