package io.queztl.e2e.support;

import java.io.IOException;
import java.net.SocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;

/**
 * HTTP written by hand, for requests that no client library would send. One character is a byte.
 */
public final class RawHttp {
    private RawHttp() {}

    /** A request after which the server closes the connection. */
    public static String request(String methodAndPath, String body, String... headers) {
        return "%s HTTP/1.1\r\nHost: q\r\nConnection: close\r\nContent-Type: application/json\r\n%sContent-Length: %d\r\n\r\n%s"
                .formatted(
                        methodAndPath,
                        headers.length == 0 ? "" : String.join("\r\n", headers) + "\r\n",
                        body.length(),
                        body);
    }

    /** Connects and sends a text. */
    public static SocketChannel open(SocketAddress server, String text) throws IOException {
        SocketChannel channel = SocketChannel.open(server);
        send(channel, text);
        return channel;
    }

    public static void send(SocketChannel channel, String text) throws IOException {
        Channels.newOutputStream(channel).write(text.getBytes(StandardCharsets.ISO_8859_1));
    }

    /** Reads until what has come ends with a text, or the server closes the connection. */
    public static String readUntil(SocketChannel channel, String end) throws IOException {
        StringBuilder text = new StringBuilder();
        while (text.indexOf(end, Math.max(0, text.length() - end.length())) < 0) {
            int next = Channels.newInputStream(channel).read();
            if (next < 0) {
                break;
            }
            text.append((char) next);
        }
        return text.toString();
    }

    /** Sends a request and returns the whole answer, which may come before all is sent. */
    public static String ask(SocketAddress server, String request) throws IOException {
        try (SocketChannel channel = SocketChannel.open(server)) {
            StringBuilder answer = new StringBuilder();
            try {
                send(channel, request);
            } catch (IOException e) {
                // The server has refused it already.
            }
            try {
                for (int c; (c = Channels.newInputStream(channel).read()) >= 0; ) {
                    answer.append((char) c);
                }
            } catch (IOException e) {
                // A reset behind the answer, since the server has not read all.
            }
            return answer.toString();
        }
    }
}
