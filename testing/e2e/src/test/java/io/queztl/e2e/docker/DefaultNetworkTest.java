package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.RawHttp;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** A web server in the default network, from its files before the start to its clients. */
class DefaultNetworkTest extends DockerFixture {
    @Test
    void server_getsItsFiles_andIsFoundByAddressAndLink() throws Exception {
        done(
                "create",
                "-i",
                "--name=web",
                "-e",
                "A=1",
                "--expose=80",
                image,
                "sh",
                "-c",
                "httpd -h /www; echo up; cat; sleep 1000");
        Path files = Files.createDirectory(folder.resolve("www"));
        Files.writeString(files.resolve("index.html"), "old\n");
        done("cp", files.toString(), "web:/");
        done(
                "cp",
                Files.writeString(files.resolve("index.html"), "hello\n").toString(),
                "web:/www");
        assertThat(done("cp", "web:/www/index.html", "-")).contains("hello").doesNotContain("old");
        done("start", "web");

        String request =
                "GET /containers/web/attach/ws?stream=1&logs=1 HTTP/1.1\r\nHost: q\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";
        try (SocketChannel socket =
                RawHttp.open(
                        UnixDomainSocketAddress.of(host().substring("unix://".length())),
                        request)) {
            assertThat(RawHttp.readUntil(socket, "up\n"))
                    .contains("s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")
                    .endsWith("\u0082\3up\n");
            RawHttp.send(socket, "\u0081\u0083\1\1\1\1ih\13"); // "hi\n", masked
            assertThat(RawHttp.readUntil(socket, "\n")).isEqualTo("\u0082\3hi\n");
        }

        String address =
                done("inspect", "-f", "{{.NetworkSettings.Networks.bridge.IPAddress}}", "web")
                        .strip();
        assertThat(done("exec", "web", "busybox", "hostname", "-i")).isEqualTo(address + "\n");
        String client =
                "wget -qO- %s db; echo $DB_PORT $DB_ENV_A; busybox nslookup -type=a db. 127.0.0.11 | grep -c %1$s"
                        .formatted(address);
        Queztl.Result linked =
                docker("", "run", "--rm", "--link=web:db", image, "sh", "-c", client);
        assertThat(linked.out().lines())
                .as(linked.err())
                .containsExactly("hello", "hello", "tcp://" + address + ":80 1", "1");
        done("rm", "-f", "web");
    }
}
