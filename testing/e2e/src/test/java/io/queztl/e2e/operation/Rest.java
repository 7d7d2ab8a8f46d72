package io.queztl.e2e.operation;

import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/** Sends requests to a daemon, each with a time limit. */
final class Rest {
    /** A request that takes longer hangs. */
    static final Duration LIMIT = Duration.ofMinutes(5);

    static final JsonMapper JSON = JsonMapper.builder().build();

    private Rest() {}

    private static String waiting(String path) {
        return path + (path.contains("?") ? "&" : "?") + "wait=" + LIMIT.toSeconds();
    }

    /** Sends one to the private socket, whose clients are admins. */
    static Reply overSocket(Path socket, String method, String path, @Nullable Object body) {
        String text = body == null ? "" : JSON.writeValueAsString(body);
        String request =
                ("%s %s HTTP/1.0\r\nHost: queztl\r\nContent-Type: application/json\r\n"
                                + "Content-Length: %d\r\n\r\n%s")
                        .formatted(method, waiting(path), text.length(), text);
        try {
            return parse(exchange(socket, request, LIMIT, _ -> false));
        } catch (AsynchronousCloseException e) {
            return Reply.of(Reply.LATE, "no response");
        } catch (IOException e) {
            return Reply.of(Reply.BROKEN, e.toString());
        }
    }

    /** Writes to a socket, and reads until its end or until the response is complete. */
    static String exchange(Path socket, String request, Duration limit, Predicate<String> complete)
            throws IOException {
        try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            Thread watchdog = Thread.ofVirtual().start(() -> closeAfter(channel, limit));
            try {
                channel.write(StandardCharsets.ISO_8859_1.encode(request));
                StringBuilder response = new StringBuilder();
                ByteBuffer buffer = ByteBuffer.allocate(1 << 16);
                while (!complete.test(response.toString()) && channel.read(buffer.clear()) >= 0) {
                    response.append(StandardCharsets.ISO_8859_1.decode(buffer.flip()));
                }
                return response.toString();
            } finally {
                watchdog.interrupt();
            }
        }
    }

    private static void closeAfter(SocketChannel channel, Duration limit) {
        try {
            Thread.sleep(limit);
            channel.close();
        } catch (InterruptedException | IOException e) {
            // The exchange has ended.
        }
    }

    /** Sends one with a token, from the daemon's host to a port of its loopback interface. */
    static Reply overTcp(Host host, String url, String token, String method, @Nullable Object body)
            throws IOException, InterruptedException {
        List<String> curl = new ArrayList<>(List.of("curl", "-si", "--noproxy", "*", "-X", method));
        curl.addAll(List.of("-m", Long.toString(2 * LIMIT.toSeconds()), waiting(url)));
        curl.addAll(List.of("-H", "Authorization: Bearer " + token));
        if (body != null) {
            curl.addAll(List.of("--json", JSON.writeValueAsString(body)));
        }
        Queztl.Result result = Tool.result(host.command(curl));
        return result.status() == 28 ? Reply.of(Reply.LATE, "no response") : parse(result.out());
    }

    private static Reply parse(String response) {
        String[] parts = response.split("\r\n\r\n", 2);
        try {
            return parts.length < 2
                    ? Reply.of(Reply.BROKEN, "the connection has ended")
                    : new Reply(
                            Integer.parseInt(parts[0].substring(9, 12)), JSON.readTree(parts[1]));
        } catch (JacksonException e) {
            return Reply.of(Reply.BROKEN, "the response is cut off");
        }
    }
}
