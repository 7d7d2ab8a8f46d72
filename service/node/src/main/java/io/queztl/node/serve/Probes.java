package io.queztl.node.serve;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Answers the HTTP requests {@code /livez} and {@code /readyz} with status 200 or 503. Anyone may
 * ask, so the responses give no reason.
 */
record Probes(BooleanSupplier live, BooleanSupplier ready) implements SmallServer.Handler {
    private static final int MAX_REQUEST_BYTES = 8192;
    private static final Pattern REQUEST =
            Pattern.compile("(GET|HEAD) ([^ ?]+)\\S* HTTP/1\\.[01]\r");

    @Override
    public void serve(Socket socket) throws IOException {
        Matcher request = REQUEST.matcher(header(new BufferedInputStream(socket.getInputStream())));
        String status =
                switch (request.lookingAt() ? request.group(2) : "") {
                    case "/livez" -> status(live);
                    case "/readyz" -> status(ready);
                    default -> "404 Not Found";
                };
        socket.getOutputStream()
                .write(
                        ("HTTP/1.1 "
                                        + status
                                        + "\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                                .getBytes(StandardCharsets.US_ASCII));
    }

    private static String status(BooleanSupplier probe) {
        return probe.getAsBoolean() ? "200 OK" : "503 Service Unavailable";
    }

    /** Reads the whole header, since closing a socket with unread data resets it. */
    private static String header(InputStream in) throws IOException {
        StringBuilder text = new StringBuilder();
        while (text.indexOf("\r\n\r\n", Math.max(0, text.length() - 4)) < 0) {
            int next = in.read();
            if (next < 0 || text.length() == MAX_REQUEST_BYTES) {
                throw new IOException("the request is incomplete or too long");
            }
            text.append((char) next);
        }
        return text.toString();
    }
}
