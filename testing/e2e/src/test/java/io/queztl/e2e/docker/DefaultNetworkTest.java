package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.RawHttp;
import io.queztl.store.network.NetworkFolders;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.StandardProtocolFamily;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Web servers in the default network and in one with IPv6, and their clients. */
class DefaultNetworkTest extends DockerFixture {
    @Test
    void sentPackets_causeNoInterrupts() throws Exception {
        String script =
                """
                ping -q -A -c 100 "$(ip route | awk '/^default/ { print $3 }')" >/dev/null &&
                    awk '/-output\\.0$/ { for (i = 2; $i ~ /^[0-9]+$/; i++) sum += $i; print sum }' /proc/interrupts
                """;
        assertThat(Integer.parseInt(done("run", "--rm", image, "sh", "-c", script).strip()))
                .isLessThan(10);
    }

    @Test
    void server_getsItsFiles_andIsFoundByAddressAndLink() throws Exception {
        done(
                "create",
                "-i",
                "--name=web",
                "-e",
                "A=1",
                "-p=80",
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
        assertThat(done("diff", "web").lines()).containsExactly("A /www", "A /www/index.html");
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
        int port = Integer.parseInt(done("port", "web", "80").strip().replaceFirst(".*:", ""));
        try (InputStream page = URI.create("http://[::1]:" + port).toURL().openStream();
                ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            assertThat(page).hasContent("hello\n");
            String gateway =
                    "wget -qO- 10.87.0.1:%d; wget -qO- 10.87.0.1:%d"
                            .formatted(port, other.getLocalPort());
            Queztl.Result reached = docker("", "run", "--rm", image, "sh", "-c", gateway);
            assertThat(reached.out()).isEqualTo("hello\n");
            assertThat(reached.err()).contains("can't connect");
        }
        String mac = "cat /sys/class/net/eth0/address";
        assertThat(
                        List.of(
                                done("exec", "web", "sh", "-c", mac),
                                sendAndExit(mac),
                                sendAndExit(mac)))
                .doesNotHaveDuplicates();
        done("rm", "-f", "web");
    }

    /** Runs a script, and then sends more than the host buffers to a server that reads late. */
    private String sendAndExit(String script) throws Exception {
        int bytes = 5_000_000;
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            // With smaller buffers than usual, the program cannot exit before the server reads.
            CompletableFuture<Boolean> exited =
                    new CompletableFuture<Boolean>().completeOnTimeout(false, 30, TimeUnit.SECONDS);
            FutureTask<Long> received =
                    new FutureTask<>(() -> {
                        try (Socket client = server.accept()) {
                            boolean _ = exited.get();
                            return client.getInputStream()
                                    .transferTo(OutputStream.nullOutputStream());
                        }
                    });
            Thread.ofVirtual().start(received);
            String send =
                    "%s; exec busybox nc h %d -e busybox head -c %d /dev/zero"
                            .formatted(script, server.getLocalPort(), bytes);
            String out = done("run", "--rm", "--add-host=h:host-gateway", image, "sh", "-c", send);
            exited.complete(true);
            assertThat(received.get()).isEqualTo(bytes);
            return out;
        }
    }

    @Test
    void serverInAnIpv6Network_hasItsEndpointSettings_andIsFoundByItsName() throws Exception {
        done("network", "create", "--ipv6", "--subnet=fd00:51::/64", "my lab");
        done("network", "create", "--ipv6", "late");
        String endpoint =
                "name=my lab,ip6=fd00:51::99,link-local-ip=169.254.8.8,driver-opt=com.docker.network.endpoint.sysctls=net.ipv4.conf.IFNAME.log_martians=1";
        done(
                "run",
                "-d",
                "--name=six",
                "--network",
                endpoint,
                image,
                "sh",
                "-c",
                "cat /proc/sys/net/ipv4/conf/eth0/log_martians >/index.html; exec httpd -f -h /");
        assertThat(
                        done(
                                "inspect",
                                "-f",
                                "{{range .NetworkSettings.Networks}}{{.GlobalIPv6Address}}/{{.GlobalIPv6PrefixLen}} {{.IPv6Gateway}}{{end}}",
                                "six"))
                .isEqualTo("fd00:51::99/64 fd00:51::1\n");
        assertThat(
                        done(
                                "network",
                                "inspect",
                                "-f",
                                "{{.EnableIPv6}} {{range .Containers}}{{.IPv6Address}}{{end}}",
                                "my lab"))
                .isEqualTo("true fd00:51::99/64\n");

        done("network", "connect", "late", "six");
        String late =
                done("inspect", "-f", "{{.NetworkSettings.Networks.late.GlobalIPv6Address}}", "six")
                        .strip();
        String client =
                "for host in [fd00:51::99] 169.254.8.8 [%s]; do wget -qO- http://$host/; done; busybox nslookup -type=aaaa six. | grep -c 'fd00:51::99\\|%1$s'"
                        .formatted(late);
        Queztl.Result found =
                docker(
                        "",
                        "run",
                        "--rm",
                        "--network=my lab",
                        "--network=late",
                        image,
                        "sh",
                        "-fc",
                        client);
        assertThat(found.out().lines()).as(found.err()).containsExactly("1", "1", "1", "2");

        done("network", "disconnect", "late", "six");
        assertThat(done("exec", "six", "busybox", "ip", "address"))
                .contains("fd00:51::99/64")
                .doesNotContain(late);
        done("rm", "-f", "six");
        done("network", "rm", "my lab", "late");
    }

    @Test
    void containerBeyondTheFirst253_hasAnAddress() throws Exception {
        Home home = home();
        Path ports = NetworkFolders.of(home).folder(NetworkInfo.DEFAULT);
        done("run", "--rm", image, "sh", "-c", ":");
        List<ServerSocketChannel> members = new ArrayList<>();
        try {
            for (int i = 2; i <= 255; i++) {
                Path socket = ports.resolve("10.87.0." + i + ".port");
                Files.deleteIfExists(socket);
                members.add(
                        ServerSocketChannel.open(StandardProtocolFamily.UNIX)
                                .bind(UnixDomainSocketAddress.of(socket)));
            }
            assertThat(done("run", "--rm", image, "busybox", "ip", "-4", "address"))
                    .contains("inet 10.87.1.0/22");
        } finally {
            for (ServerSocketChannel member : members) {
                Path socket = ((UnixDomainSocketAddress) member.getLocalAddress()).getPath();
                member.close();
                Files.deleteIfExists(socket);
            }
        }
    }
}
