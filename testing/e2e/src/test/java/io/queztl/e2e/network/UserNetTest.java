package io.queztl.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.GuestProgram;
import io.queztl.e2e.support.Queztl;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The network in user mode, with the stock guest and programs of the host on loopback. */
@Timeout(1800)
class UserNetTest {
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");
    private static final int SMALL = 8 << 20;
    private static final long LARGE = 1L << 30;

    @TempDir Path folder = Path.of("");

    private static MessageDigest md5() {
        try {
            return MessageDigest.getInstance("MD5");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Serves so many random bytes by HTTP, once; the result is their MD5. */
    private static CompletableFuture<String> serve(ServerSocket server, long bytes) {
        CompletableFuture<String> sum = new CompletableFuture<>();
        Thread.ofVirtual()
                .start(() -> {
                    try (Socket s = server.accept()) {
                        sum.complete(answer(s, bytes));
                    } catch (IOException e) {
                        sum.completeExceptionally(e);
                    }
                });
        return sum;
    }

    private static String answer(Socket s, long bytes) throws IOException {
        String asked = "";
        while (!asked.endsWith("\r\n\r\n") && asked.length() < 10_000) {
            asked += (char) s.getInputStream().read();
        }
        String head = "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n".formatted(bytes);
        s.getOutputStream().write(head.getBytes(StandardCharsets.US_ASCII));
        MessageDigest digest = md5();
        OutputStream out = new DigestOutputStream(s.getOutputStream(), digest);
        byte[] block = new byte[1 << 16];
        Random random = new Random(bytes);
        for (long left = bytes; left > 0; left -= block.length) {
            random.nextBytes(block);
            out.write(block, 0, (int) Math.min(left, block.length));
        }
        return HexFormat.of().formatHex(digest.digest());
    }

    /** After a delay, takes what comes until its end; the result is its MD5. */
    private static CompletableFuture<String> sink(ServerSocket server, Duration delay) {
        CompletableFuture<String> sum = new CompletableFuture<>();
        Thread.ofVirtual()
                .start(() -> {
                    try (Socket s = server.accept()) {
                        Thread.sleep(delay);
                        sum.complete(sum(s.getInputStream()));
                    } catch (IOException | InterruptedException e) {
                        sum.completeExceptionally(e);
                    }
                });
        return sum;
    }

    private static String sum(InputStream in) throws IOException {
        MessageDigest digest = md5();
        in.transferTo(new DigestOutputStream(OutputStream.nullOutputStream(), digest));
        return HexFormat.of().formatHex(digest.digest());
    }

    private static Queztl.Result run(String net, String script, String... more) {
        String[] line = {"run", "-m", "256M", "--net", net, "--exec", script};
        String[] all = Arrays.copyOf(line, line.length + more.length);
        System.arraycopy(more, 0, all, line.length, more.length);
        return Queztl.run(all);
    }

    @Test
    void guest_getsAddressPingsAndMovesDataBothWays() throws Exception {
        try (ServerSocket web = new ServerSocket(0, 5, LOOPBACK);
                ServerSocket sink = new ServerSocket(0, 5, LOOPBACK);
                ServerSocket late = new ServerSocket(0, 5, LOOPBACK)) {
            CompletableFuture<String> served = serve(web, SMALL);
            CompletableFuture<String> taken = sink(sink, Duration.ZERO);
            CompletableFuture<String> afterExit = sink(late, Duration.ofSeconds(2));
            String script =
                    """
                    ip -4 -o addr show eth0 | grep -o 'inet [^ ]*'; cat /etc/resolv.conf
                    n=0
                    while [ $(grep -c eth0 /proc/net/if_inet6) -lt 2 ] && [ $n -lt 600 ]; do
                        sleep 0.1; n=$((n + 1))
                    done
                    grep -c 'fd517a746c000002.* eth0' /proc/net/if_inet6 | sed 's/^/own IPv6: /'
                    for s in 1 56 1472 1473 9000 32768 65507; do
                        ping -c 1 -W 10 -s $s 10.0.2.2 >/tmp/p || { echo lost $s; cat /tmp/p; }
                    done
                    wget -q -O /tmp/f http://10.0.2.2:%d/ && md5sum </tmp/f
                    nc 10.0.2.2 %d </tmp/f
                    head -c 5000000 /tmp/f | md5sum
                    nc 10.0.2.2 %d -e head -c 5000000 /tmp/f
                    """
                            .formatted(
                                    web.getLocalPort(), sink.getLocalPort(), late.getLocalPort());
            Queztl.Result result = run("user,host-access", script);
            assertThat(result.status()).as(result.err() + result.out()).isZero();
            String sum = served.get(600, TimeUnit.SECONDS);
            assertThat(result.out())
                    .contains("inet 10.0.2.15/24", "nameserver 10.0.2.3", "own IPv6: 1", sum)
                    .doesNotContain("lost");
            assertThat(taken.get(600, TimeUnit.SECONDS)).isEqualTo(sum);
            assertThat(result.out()).contains(afterExit.get(600, TimeUnit.SECONDS));
        }
    }

    @Test
    void hostServices_areOutOfReachUnlessAllowed() throws Exception {
        try (ServerSocket web = new ServerSocket(0, 5, LOOPBACK)) {
            String script =
                    "wget -O - http://10.0.2.2:%d/ || echo kept out".formatted(web.getLocalPort());
            Queztl.Result result = run("user", script);
            assertThat(result.out()).as(result.err()).contains("kept out");
            assertThat(result.err()).contains("can't connect to remote host (10.0.2.2)");
        }
    }

    @Test
    void forwardedPort_leadsToTheGuest() throws Exception {
        int port = Ports.reserve();
        CompletableFuture<Queztl.Result> vm =
                CompletableFuture.supplyAsync(() ->
                        run(
                                "user",
                                "echo hello | nc -l -p 7000",
                                "-p",
                                port + ":7000",
                                "-p",
                                "7001"));
        String got =
                await("a listener in the guest")
                        .until(() -> download(port), text -> !text.isEmpty() || vm.isDone());
        Queztl.Result result = vm.get();
        assertThat(result.status()).as(result.err()).isZero();
        assertThat(result.err())
                .containsPattern("queztl: port 7001 of the guest is 127\\.0\\.0\\.1:\\d+\\.\n")
                .doesNotContain("port 7000");
        assertThat(got).isEqualTo("hello\n");
    }

    /** Returns what a port sends; nothing if it refuses or resets the connection. */
    private static String download(int port) {
        try (Socket socket = new Socket(LOOPBACK, port)) {
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            return "";
        }
    }

    /** Debian's iperf3: TCP one way, the other and both at once, then UDP. */
    @Test
    @LongTest
    void iperf3_hasNoErrors() throws Exception {
        Path tools = GuestProgram.installed("/usr/bin/iperf3", folder);
        int port = Ports.reserve();
        Process server =
                new ProcessBuilder("iperf3", "-s", "-B", "127.0.0.1", "-p", "" + port)
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("server").toFile())
                        .start();
        try {
            String script =
                    """
                    tar xf /dev/vda -C /; PATH=$PATH:/usr/bin; c="iperf3 -c 10.0.2.2 -p %d"
                    $c -t 5 && $c -t 5 -R && $c -t 5 --bidir && $c -u -b 20M -t 2
                    """
                            .formatted(port);
            Queztl.Result result =
                    run("user,host-access", script, "--disk", tools + ",format=raw,ro");
            assertThat(result.status()).as(result.out() + result.err()).isZero();
            assertThat(result.out().split("iperf Done", -1)).as(result.out()).hasSize(5);
            result.out()
                    .lines()
                    .filter(line -> line.contains("receiver"))
                    .forEach(System.out::println);
        } finally {
            server.destroyForcibly().waitFor();
        }
    }

    @Test
    @LongTest
    void pingOfEverySize_comesBack() throws Exception {
        Path program = GuestProgram.compile("pings", folder);
        String script = GuestProgram.install("pings") + "/tmp/pings 10.0.2.2";
        Queztl.Result result = run("user", script, "--disk", program + ",format=raw,ro");
        assertThat(result.out()).as(result.err()).isEqualTo("65507 of 65507\n");
    }

    @Test
    @LongTest
    void largeDownload_isComplete() throws Exception {
        try (ServerSocket web = new ServerSocket(0, 5, LOOPBACK)) {
            CompletableFuture<String> served = serve(web, LARGE);
            String script =
                    "wget -q -O - http://10.0.2.2:%d/ | md5sum".formatted(web.getLocalPort());
            Queztl.Result result = run("user,host-access", script);
            assertThat(result.status()).as(result.err()).isZero();
            assertThat(result.out()).contains(served.get(600, TimeUnit.SECONDS));
        }
    }
}
